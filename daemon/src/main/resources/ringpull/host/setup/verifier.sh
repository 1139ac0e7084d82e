#!/bin/bash
# Written by "ringpull setup containerd --verify". Remove it with "ringpull setup containerd --verify --undo".
# containerd runs this before each pull. It asks the daemon whether the [[policy]] tables allow the image.
host='@HOST@' port='@PORT@'
when_down=@WHEN_DOWN@

export LC_ALL=C
name='' digest='' answer=''
while (($# >= 2)); do
  case $1 in
    -name) name=$2 ;;
    -digest) digest=$2 ;;
  esac
  shift 2
done
if [[ -z $name || -z $digest || $name$digest == *[^[:graph:]]* ]]; then
  echo 'the name or the digest is missing, or has an invalid character'
  exit 1
fi

ask() {
  exec 3<> "/dev/tcp/$host/$port" || return
  printf 'GET /verify HTTP/1.1\r\nHost: localhost\r\nUser-Agent: ringpull-verifier\r\nRingpull-Image: %s\r\nRingpull-Digest: %s\r\nConnection: close\r\n\r\n' \
    "$name" "$digest" >&3
  IFS= read -r -d '' -u 3 answer
  printf %s "$answer"
}

# In a subshell, because a connection attempt has no timeout. containerd waits 10 seconds.
exec 4< <(ask 2> /dev/null)
IFS= read -r -d '' -t 9 -u 4 answer
(($? <= 128)) || kill $! 2> /dev/null

case $answer in
  'HTTP/1.1 200 '*) code=0 ;;
  # An earlier release does not know the question.
  '' | 'HTTP/1.1 404 '*'"reason":"unsupported"'*)
    echo "ringpull does not answer at $host:$port, so the signature was not checked"
    [[ $when_down == allow ]]
    exit
    ;;
  *) code=1 ;;
esac
printf %s "${answer#*$'\r\n\r\n'}"
exit $code
