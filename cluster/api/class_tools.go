package api

// The values of ClassTools.Format.
const (
	FormatPostgreSQL = "postgresql"
	FormatMySQL      = "mysql"
)

// ClassTools are the commands that open an instance and copy its data. They run as user 999 in a
// temporary pod, which is a consumer of the instance. The binding's files are in
// $SERVICE_BINDING_ROOT/instance, and its entry uri is in $WRIT_URI.
type ClassTools struct {
	// Image has the programs, a shell, and coreutils or BusyBox. The server's image is used
	// by default, and for an instance that sets its version or image.
	Image string `json:"image,omitempty"`
	// Format is "postgresql" or "mysql" for SQL of that dialect. Writ then detects a file that
	// is cut off, and removes owners, grants and definers. By default, the stream is not changed.
	Format string `json:"format,omitempty"`
	// Check is repeated until the credentials work, and prints one line that identifies the server.
	Check []string `json:"check,omitempty"`
	// Client opens the class's own client for 'writ exec'. The user's command, if any, follows as
	// further arguments, and must then run in its place, with the variables that log clients in.
	Client []string `json:"client,omitempty"`
	// Dump prints the data. It requires load.
	Dump []string `json:"dump,omitempty"`
	// Load reads a dump from its input, and must refuse an instance that has data. At the end
	// of the input it must run sh -c "$WRIT_CONFIRM", which fails unless the input was whole.
	// After any failure, it must undo its changes. It requires dump.
	Load []string `json:"load,omitempty"`
	// Unpack reads one of pg_dump's archives, and prints it as SQL.
	Unpack []string `json:"unpack,omitempty"`
}
