# shellcheck shell=bash
# Checks of an unpacked package or image, for packaging/test-files and test-release. They call the script's function "fail".

# has_licences ROOT
has_licences() {
  local notices=$1/usr/share/doc/ringpull/THIRD-PARTY-NOTICES jar text
  for jar in "$1"/usr/lib/ringpull/lib/*.jar; do
    jar=${jar##*/}
    [[ $jar == ringpull-* ]] || grep -qF ":${jar%%-[0-9]*} " "$notices" || fail "$notices does not list $jar"
  done
  # From a jar, for a jar without a text, for native code in a jar, and from the Java runtime.
  for text in 'Legion of the Bouncy Castle' 'INRIA, France Telecom' 'Julian R Seward' '"CLASSPATH" EXCEPTION'; do
    grep -qF "$text" "$notices" || fail "$notices lacks: $text"
  done
}

# has_system_licences ROOT
has_system_licences() {
  local file
  for file in doc/{libc6,libstdc++6,zlib1g}/copyright common-licenses/{LGPL-2.1,GPL-3}; do
    [[ -s $1/usr/share/$file ]] || fail "$1 lacks /usr/share/$file"
  done
}

# has_manual ROOT: checks the pages that messages name, and the links of the README and the manual.
has_manual() {
  local manual=$1/usr/share/doc/ringpull names page link
  names=$(grep -rhoE '\bdocs/[a-z0-9/-]+\.md' daemon/src/main systemd | sort -u)
  for page in $names; do
    [[ -s $manual/$page ]] || fail "$manual lacks $page"
  done
  while IFS=: read -r page link; do
    [[ -e ${page%/*}/$link ]] || fail "$page links to $link, which is not installed"
  done < <(grep -roP --include='*.md' ']\(\K[\w./-]+(?=[)#])' "$manual"/{README.md,docs,bench})
}
