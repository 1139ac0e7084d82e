# shellcheck shell=bash disable=SC2154 # some variables are packaging/test's
# A part of "packaging/test all": the update of an installation by hand, and the .rpm.

released=9a2b3ca
if git cat-file -e "$released^{commit}" 2> /dev/null; then
  say "update of an installation by hand, of release 0.1.0"
  boot by-hand
  in_machine bash /shared/registry.sh
  dpkg-deb -x "$packages/$deb" "$work/shared/built"
  git archive $released ringpull systemd | tar -C "$work/shared/built" -x
  in_machine bash /shared/by-hand.sh > "$work/by-hand.log" 2>&1 || { cat "$work/by-hand.log"; fail "the installation by hand"; }
  serves 7745
  in_machine dpkg -i "/shared/$deb" > "$work/dpkg.log" 2>&1 < /dev/null || { cat "$work/dpkg.log"; fail "the update"; }
  serves 7745
  in_machine test ! -e /etc/systemd/system/ringpull.service || fail "the old unit hides the package's"
  in_machine test ! -e /usr/lib/ringpull/lib/picocli-0.jar || fail "old jars stayed"
  in_machine grep -q '/daemon-.*aot' "/proc/$(property MainPID)/maps" || fail "the daemon does not use its cache"
  halt
else
  say "not run, since this clone lacks release 0.1.0: the update of an installation by hand"
  [[ ${CI:-} != true ]] || fail "a test that cannot run is a failure in CI"
fi

say "the .rpm: install, update and erase"
# These belong to the package "filesystem" on Red Hat systems, with other modes, so rpm would report a conflict.
rpm -qpl "$packages/$rpm" | grep -Ex '/usr(/bin|/lib|/share)?' && fail "the .rpm owns directories of the system"
# rpm's database knows none of Debian's packages, so it cannot check the dependencies.
run_rpm() { in_machine rpm --nodeps "$@" > "$work/rpm.log" 2>&1 < /dev/null || { cat "$work/rpm.log"; fail "rpm $*"; }; }
boot rpm
in_machine bash /shared/registry.sh
run_rpm -i "/shared/$rpm"
[[ $(property UnitFileState)/$(property ActiveState) = enabled/active ]] || fail "the .rpm did not start the daemon"
in_machine bash /shared/configure.sh || fail "the daemon with an edited configuration"
in_machine ringpull setup containerd > "$work/setup.log" || [[ $? = 3 ]] || fail "setup containerd"
pid=$(property MainPID)
run_rpm -U /shared/99.0.rpm
[[ $(property MainPID) != "$pid" ]] || fail "the daemon was not restarted"
in_machine grep -q '/daemon-.*aot' "/proc/$(property MainPID)/maps" || fail "the daemon does not use its cache"
serves 330
run_rpm -e ringpull
[[ $(property ActiveState) = inactive ]] || fail "the daemon still runs"
in_machine test ! -e /usr/lib/ringpull -a ! -e /etc/containerd/certs.d/_default/hosts.toml || fail "the removal of the .rpm"
halt
