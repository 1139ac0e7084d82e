/** The CSI driver, which serves kubelet. A volume's attributes and secret come from tenants. */
@NullMarked
package ringpull.cli.csi;

import org.jspecify.annotations.NullMarked;
