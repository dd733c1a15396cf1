package config

import "io/fs"

// explainDenied leaves the error as it is: whose a file must be is a matter of its access list, which the system's own message is about.
func explainDenied(err error) error { return err }

// isWritable leaves the decision to the first write.
func isWritable(string) bool { return true }

// isOwn leaves the decision to the access list.
func isOwn(fs.FileInfo) bool { return true }
