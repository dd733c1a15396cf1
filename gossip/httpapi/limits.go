package httpapi

import "time"

// Bounds of the API. Nothing that a client does may cost a node more.
const (
	maxBody        = 64 << 10           // bytes of a request's body
	maxHeader      = 16 << 10           // bytes of a request's header
	maxConns       = 1024               // open connections of a listener, without streams
	maxStreams     = 512                // streams of one kind whose callers have the same role: twice a runner's tasks
	maxBlocking    = 4096               // blocking queries whose callers have the same role
	maxSeeds       = 64                 // seeds of one join
	maxTagFilters  = 32                 // tag conditions of one query
	maxSlowRequest = 60 * time.Second   // join, force-leave, tags: they wait for other nodes
	headerTimeout  = 5 * time.Second    // until a request's header is whole
	readTimeout    = 15 * time.Second   // until a request is whole
	writeTimeout   = 15 * time.Second   // until an answer is taken by its reader
	idleTimeout    = 2 * time.Minute    // between two requests of a connection
	heartbeatEvery = 15 * time.Second   // between two signs of life in a stream
	streamWrite    = 10 * time.Second   // until a piece of a stream is taken by its reader
	silenceLimit   = 3 * heartbeatEvery // after which a client gives a stream up
	maxStreamLine  = 1 << 20            // bytes of one line of a stream
	shutdownGrace  = 5 * time.Second    // for requests under way when the server ends
)

// Slow requests to read and app routes cannot take all of maxConns. The rest is for health checks and administration.
const (
	maxReadRequests = 256
	maxAppRequests  = 512
	slotTimeout     = 5 * time.Second        // until a request above those limits gets 503
	evictAfter      = 250 * time.Millisecond // a client has at least this long to send its request
)

// Rate limits of the audit log.
const (
	auditWindow   = time.Minute
	auditChanges  = 120 // lines in a window for each caller, for admin and app routes separately
	auditRefusals = 10  // lines in a window for each caller
	auditCallers  = 64  // callers with their own budget in a window; further ones share one
)

// Media types.
const (
	typeJSON    = "application/json"
	typeProblem = "application/problem+json"
	typeStream  = "text/event-stream"
)

// Actions of KeyRequest.
const (
	keyInstall = "install"
	keyUse     = "use"
	keyRemove  = "remove"
)
