package supervisor

// program is the file of this program, also when another version has taken its place.
func program() (string, error) { return "/proc/self/exe", nil }
