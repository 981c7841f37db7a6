package membudget

const (
	// DefaultLimit is the limit of a budget whose owner specifies none.
	DefaultLimit = 2 << 30
	// MinLimit is the smallest limit for which shares are computed. Smaller shares would reject ordinary requests.
	MinLimit = 128 << 20
)

// connectionBytes is the memory of an idle connection: its read buffer and two goroutine stacks.
const connectionBytes = 32 << 10

// replicaBytes is the memory of an idle replica and its metadata.
const replicaBytes = 12 << 10

// otherDescriptors covers listeners, HTTP connections, locks, directories and configuration files.
const otherDescriptors = 256

// Budget is the division of one node's memory limit. docs/limits.md lists the shares.
type Budget struct {
	// Limit is the number of bytes that the shares are derived from.
	Limit int64
	// Clients serves the EXTERNAL listener, and Peers the INTERNAL and CONTROLLER listeners. They are separate so that
	// client traffic cannot delay replication or elections.
	Clients, Peers Traffic
	// Decompression covers codec state and windows while record batches are read.
	Decompression *Pool
	// Mirrors covers the responses of the clusters from which topics are copied.
	Mirrors *Pool
	// RemoteReads covers what was read from the bucket, until it is sent or evicted.
	RemoteReads *Quota
	// ProducerState covers the sequence numbers of idempotent producers.
	ProducerState *Quota
	// Groups covers the members and committed offsets of the groups that a broker coordinates.
	Groups *Quota
	// Queues covers the share sessions of a broker, and the windows of the share groups in the partitions that it leads.
	Queues *Quota
	// Transactions covers the transactional ids that a broker coordinates, and their open transactions.
	Transactions *Quota
	// PipelinedBytes bounds the records in flight to pipelined followers. They occupy socket buffers, not the heap.
	// The downloads of relayed records may take as much again, on the heap.
	PipelinedBytes int64
	// CleanerMapBytes bounds the key map of log compaction, and IndexCacheBytes the cached indexes of sealed segments.
	CleanerMapBytes, IndexCacheBytes int64
	// MaxReplicasPerBroker and MaxConfigBytes bound the metadata that the active controller lets clients create.
	MaxReplicasPerBroker int
	MaxConfigBytes       int64
	// MaxACLBytes bounds the ACLs in the metadata and their index.
	MaxACLBytes int64
	// MaxFileDescriptors bounds the descriptors of the files in the data and metadata directories.
	MaxFileDescriptors int
}

// Traffic is the part of a Budget for one group of listeners.
type Traffic struct {
	// Bodies covers requests as they arrive on the wire.
	Bodies *Pool
	// Decoded covers decoded requests and the handler state that grows with them.
	Decoded *Pool
	// Fetches takes the place of Decoded for Fetch requests, so that no other request queues behind delayed fetches.
	Fetches *Pool
	// Responses covers responses under construction whose size depends on the cluster rather than on the request.
	Responses *Pool
	// Unsent covers encoded responses until they are written.
	Unsent *Quota
	// SendBuffers covers records that are copied, instead of sent with sendfile, to save system calls.
	SendBuffers *Quota
	// Sessions covers fetch sessions.
	Sessions *Quota
	// MaxConnections bounds the open connections. It also leaves file descriptors for the logs.
	MaxConnections int
}

// New divides limit bytes. Zero means DefaultLimit, and a limit below MinLimit is raised to it.
func New(limit int64) *Budget { return divide(limit, openFileLimit()) }

// PrincipalShare returns the part of a capacity that one principal may use if clients authenticate.
func PrincipalShare(capacity int64) int64 { return capacity / 4 * 3 }

// AddTenantHeadroom enlarges the clients' Bodies by a third, but not its largest reservation. A client decides how long
// its upload takes, so even the largest must fit the PrincipalShare of the pool.
// Call it before the budget is used.
func (b *Budget) AddTenantHeadroom() {
	bodies := NewPool(b.Clients.Bodies.Capacity() / 3 * 4)
	bodies.classes[len(bodies.classes)-1].largest = b.Clients.Bodies.Largest()
	b.Clients.Bodies = bodies
}

func divide(limit int64, openFiles int) *Budget {
	if limit == 0 {
		limit = DefaultLimit
	}
	limit = max(limit, MinLimit)
	clients, peers := min(int(limit/16/connectionBytes), openFiles/2), min(int(limit/32/connectionBytes), openFiles/8)
	// A quarter as many connections can be authenticating, and a node dials about as many peers as it accepts.
	sockets := (clients+peers)/4*5 + peers
	return &Budget{
		Limit: limit,
		Clients: Traffic{
			Bodies:         NewPool(limit / 4),
			Decoded:        NewPool(limit / 32),
			Fetches:        NewPool(limit / 16),
			Responses:      NewPool(limit / 32),
			Unsent:         NewQuota(limit / 32),
			SendBuffers:    NewQuota(limit / 256),
			Sessions:       NewQuota(limit / 32),
			MaxConnections: clients,
		},
		Peers: Traffic{
			Bodies:         NewPool(limit / 32),
			Decoded:        NewPool(limit / 32),
			Fetches:        NewPool(limit / 32),
			Responses:      NewPool(limit / 128),
			Unsent:         NewQuota(limit / 32),
			SendBuffers:    NewQuota(limit / 256),
			Sessions:       NewQuota(limit / 32),
			MaxConnections: peers,
		},
		Decompression:   NewPool(limit / 8),
		Mirrors:         NewPool(limit / 16),
		RemoteReads:     NewQuota(limit / 16),
		ProducerState:   NewQuota(limit / 16),
		Groups:          NewQuota(limit / 16),
		Queues:          NewQuota(limit / 32),
		Transactions:    NewQuota(limit / 16),
		PipelinedBytes:  limit / 32,
		CleanerMapBytes: limit / 32,
		IndexCacheBytes: limit / 32,

		MaxReplicasPerBroker: int(limit / 8 / replicaBytes),
		MaxConfigBytes:       limit / 64,
		MaxACLBytes:          limit / 32,
		MaxFileDescriptors:   max(openFiles-sockets-otherDescriptors, openFiles/4),
	}
}
