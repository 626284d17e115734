decode_percent() {
  rest=$1
  while [ "${rest#*%??}" != "$rest" ]; do
    printf %s "${rest%%\%*}"
    rest=${rest#*%}
    printf "\\$(printf %o "0x${rest%"${rest#??}"}")"
    rest=${rest#??}
  done
  printf %s "$rest"
}

# The address is the URI without its scheme and login. A provider may have only a URI.
address=${WRIT_URI#*://}
login=${address%"${address##*@}"}
login=${login%@}
address=${address##*@}
username=$(cat "$SERVICE_BINDING_ROOT/instance/username" 2>/dev/null || decode_percent "${login%%:*}")
password=$(cat "$SERVICE_BINDING_ROOT/instance/password" 2>/dev/null || decode_percent "${login#*:}")
