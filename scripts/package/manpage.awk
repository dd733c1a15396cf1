# Prints heartbeat(1). The input is docs/reference/cli.md, of which the part after the comment is generated from the
# program's help.
BEGIN {
	print ".TH HEARTBEAT 1 \"\" heartbeat \"User Commands\""
	print ".SH NAME"
	print "heartbeat \\- cluster membership, failure detection, service discovery and leader election"
	print ".SH SYNOPSIS"
	print "\\fBheartbeat\\fR \\fICOMMAND\\fR [\\fIflags\\fR] [\\fIarguments\\fR]"
	print ".SH DESCRIPTION"
	print ".ad l"
	print ".nh"
}
/^<!--/ { generated = 1; next }
!generated { next }
/^```/ { verbatim = !verbatim; next }
/^$/ { print ".PP"; next }
{
	gsub(/\\/, "&e")
	gsub(/-/, "\\-")
	gsub(/'/, "\\(aq")
	gsub(/`/, verbatim ? "\\(ga" : "")
}
!verbatim && sub(/^#+ /, "") { print ".SS " $0; next }
# A flag or a command, followed by its description.
verbatim && /^  [^ ]+( [^ ]+)*  +[^ ]/ {
	sub(/^  /, "")
	match($0, /  +/)
	print ".TP\n\\fB" substr($0, 1, RSTART - 1) "\\fR\n\\&" substr($0, RSTART + RLENGTH)
	next
}
verbatim && /^ |  / { print ".nf\n\\&" $0 "\n.fi"; next }
{ print "\\&" $0 }
END {
	print ".SH FILES"
	print ".TP\n.I /etc/heartbeat/agent.yaml\nConfiguration of the agent that systemd runs."
	print ".TP\n.I /usr/local/share/doc/heartbeat/\nGuides and reference."
}
