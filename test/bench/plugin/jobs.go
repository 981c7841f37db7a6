package plugin

// A job is a command for daily work. Its texts name what workplace creates.
type job struct {
	// args are those of the plugin, whose output must contain want.
	args, want string
	// prepare has arguments of the plugin that give each round of the job and of its script something to change.
	prepare string
	script  script
}

// A script is the command line of Kafka's closest equivalent, without the address and the credentials. RECORDS stands for
// the number of records in the topic. The output must contain want, because many scripts exit with 0 after an error.
type script struct{ line, input, want string }

const (
	groupAtEnd = "groups reset billing --to end --topic shop.orders --allow-new-topics --yes"
	queueAtEnd = "queues reset workers --to end --topic shop.orders --allow-new-topics --yes"
)

// dump is what a search with Kafka's scripts pipes into grep.
var dump = script{
	line: "kafka-console-consumer --topic shop.orders --from-beginning --max-messages RECORDS --formatter-property print.key=true " +
		"--formatter-property print.headers=true --formatter-property print.timestamp=true",
	want: "record-7",
}

var jobs = []job{
	{args: "consume shop.orders --key order-7", want: "record-7", script: dump},
	{args: "consume shop.orders --key order-7 --partitioner murmur2", want: "record-7", script: dump},
	{args: "consume shop.orders --header trace=7 --from-timestamp 2h --to-timestamp 0s", want: "record-7", script: dump},
	{
		args: `produce shop.orders --input-format json --value {"key":"k","value":"v"}`, want: "Wrote 1 record",
		script: script{line: "kafka-console-producer --topic shop.orders --reader-property parse.key=true --sync", input: "k\tv\n"},
	},
	{
		args: "groups reset billing --to start --yes", want: `of group "billing"`, prepare: groupAtEnd,
		script: script{line: "kafka-consumer-groups --group billing --reset-offsets --all-topics --to-earliest --execute", want: "NEW-OFFSET"},
	},
	{
		args: "groups reset billing --to 2h --yes", want: `of group "billing"`, prepare: groupAtEnd,
		script: script{line: "kafka-consumer-groups --group billing --reset-offsets --all-topics --by-duration PT2H --execute", want: "NEW-OFFSET"},
	},
	{
		args: "groups delete billing --yes", want: "Deleted group", prepare: groupAtEnd,
		script: script{line: "kafka-consumer-groups --group billing --delete", want: "was successful"},
	},
	{
		args: "queues dead-letters workers --include-redriven", want: "rejected", prepare: queueAtEnd,
		script: script{
			line: "kafka-console-consumer --topic dlq.workers --from-beginning --max-messages 100 --formatter-property print.headers=true",
			want: "__dlq.errors.topic",
		},
	},
	{args: "queues redrive workers --include-redriven --to-topic " + workTopic + " --allow-duplicates --yes", want: "Redrove 100 of", prepare: queueAtEnd},
	{
		args: "queues reset workers --to start --yes", want: `of group "workers"`, prepare: queueAtEnd,
		script: script{line: "kafka-share-groups --group workers --reset-offsets --topic shop.orders --to-earliest --execute", want: "NEW-OFFSET"},
	},
	{
		args: "queues delete workers --yes", want: "Deleted group", prepare: queueAtEnd,
		script: script{line: "kafka-share-groups --group workers --delete", want: "was successful"},
	},
	{
		args: "rotate rotated", want: "has a new password", prepare: "rotate rotated --overlap 0s",
		script: script{line: "kafka-configs --entity-type users --entity-name scripted --alter --add-config SCRAM-SHA-512=[password=benchmark]", want: "Completed"},
	},
	{args: "clients --old-password"},
	{args: "status", want: "Healthy"},
	{args: "status -n shop --as team", want: "Healthy", script: script{line: "kafka-topics --describe --topic shop.orders", want: "Leader"}},
	{args: "partition shop.orders/1 -n shop --as team", want: "are accepted"},
	{args: "plan -f test/bench/plugin/planned.yaml -n shop --as team", want: "CreateTopic"},
	{
		args: "rebalance --remove-broker 2 --replace --dry-run", want: "to empty broker 2",
		script: script{
			line: "kafka-reassign-partitions --generate --topics-to-move-json-file test/bench/plugin/topics.json --broker-list 0,1",
			want: "Proposed partition reassignment",
		},
	},
}
