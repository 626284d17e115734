package policyprobe

// The exit codes of clientScript. None is a code that a shell, a signal or an
// unsuitable image would produce, so that only the script can claim a verdict.
const (
	exitEnforced      = 40
	exitIngressOpen   = 41
	exitEgressOpen    = 42
	exitBothOpen      = 43
	exitControlFailed = 44
)

// fetchFunction defines fetch HOST PORT. It requires a successful HTTP response,
// because a sidecar proxy accepts connections that it then cannot forward.
// Debian's busybox has no wget -T.
const fetchFunction = `
fetch() {
	busybox timeout 2 busybox wget -q -Y off -O /dev/null "http://$1:$2/" 2>/dev/null
}
`

// serverScript serves its working directory. Arguments: PORT...
const serverScript = `
echo ok >index.html || exit 1
for port; do
	busybox httpd -f -p "$port" &
done
wait
`

// readinessScript succeeds if every port answers on loopback. Arguments: PORT...
const readinessScript = fetchFunction + `
for port; do
	fetch 127.0.0.1 "$port" || exit 1
done
`

// clientScript tries the three ports until it sees enforcement or its time is up.
// Only the last round counts against the cluster, because network plugins program
// their rules some time after a pod starts.
//
// Arguments: HOST SECONDS CONTROL_PORT INGRESS_DENIED_PORT EGRESS_DENIED_PORT
const clientScript = fetchFunction + `
host=$1
deadline=$(($(busybox date +%s) + $2))

while true; do
	control=open
	ingress=blocked
	egress=blocked

	fetch "$host" "$3" || control=blocked
	fetch "$host" "$4" && ingress=open
	fetch "$host" "$5" && egress=open
	fetch "$host" "$3" || control=blocked

	[ "$control $ingress $egress" = "open blocked blocked" ] && exit 40
	[ "$(busybox date +%s)" -ge "$deadline" ] && break
	busybox sleep 1
done

case "$ingress $egress" in
"open blocked") exit 41 ;;
"blocked open") exit 42 ;;
"open open") exit 43 ;;
esac
exit 44
`

// buildCommand returns the command line that runs script with args.
func buildCommand(script string, args ...string) []string {
	return append([]string{"busybox", "sh", "-c", script, "probe"}, args...)
}
