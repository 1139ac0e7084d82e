/** The commands that systemd, Kubernetes or pyxis starts. */
@NullMarked
package ringpull.cli.service;

import org.jspecify.annotations.NullMarked;
