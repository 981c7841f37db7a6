package main

// client is a Kafka client in one configuration. clients/README.md describes its driver.
type client struct {
	name    string
	runtime string
	driver  func(*trial) []string
	options []string // further arguments of consume
	lacks   []string // driver commands and SASL mechanisms for which the library has no API
	static  bool     // gives each member a group.instance.id
	// transactional adds a suite for the library's transactional producer.
	transactional bool
	// needsOldCoordinator restarts a killed transaction coordinator before the producer continues. kafka-python drops a
	// request if it cannot connect to the coordinator that it has cached, and then waits forever, with Apache Kafka too.
	needsOldCoordinator bool
	// zones, if set, adds a suite for a consumer that a map of addresses places in a zone.
	zones zoneReads
	// extraName names extra, a step that runs while the group has 2 members.
	extraName string
	extra     func(*quickStart) error
}

const (
	classicProtocol  = "group.protocol=classic"
	consumerProtocol = "group.protocol=consumer"
	cooperative      = "partition.assignment.strategy=org.apache.kafka.clients.consumer.CooperativeStickyAssignor"
)

var clients = []client{
	{name: "java", runtime: "java", driver: javaDriver, transactional: true, zones: followsRedirects},
	{name: "java-cooperative", runtime: "java", driver: javaDriver, options: []string{cooperative}},
	{name: "java-static", runtime: "java", driver: javaDriver, static: true,
		extraName: "restart without a rebalance", extra: (*quickStart).restartStaticMember},
	{name: "java-consumer", runtime: "java", driver: javaDriver, options: []string{consumerProtocol}},
	{name: "java-regex", runtime: "java", driver: javaDriver, options: []string{consumerProtocol, "regex"},
		extraName: "new matching topic", extra: (*quickStart).addMatchingTopic},
	{name: "java-migration", runtime: "java", driver: javaDriver,
		extraName: "rolling migration and rollback", extra: (*quickStart).migrate},
	{name: "kcat", runtime: "kcat", driver: kcatDriver, transactional: true, zones: staysOnLeaders,
		lacks: []string{"create", "list", "describe", "delete", "offset", oauthBearer}},
	{name: "confluent-kafka", runtime: "python", driver: pythonDriver("confluent_kafka"), transactional: true, zones: followsRedirects},
	{name: "confluent-kafka-consumer", runtime: "python", driver: pythonDriver("confluent_kafka"), options: []string{consumerProtocol}},
	{name: "kafka-python", runtime: "python", driver: pythonDriver("kafka_python"), transactional: true, needsOldCoordinator: true},
	{name: "aiokafka", runtime: "python", driver: pythonDriver("aiokafka"), transactional: true, lacks: []string{"delete"}},
	{name: "kafkajs", runtime: "node", driver: kafkajsDriver, transactional: true, zones: staysOnLeaders},
	{name: "sarama", runtime: "go", driver: goDriver("github.com/IBM/sarama"), transactional: true, zones: followsRedirects},
	{name: "kafka-go", runtime: "go", driver: goDriver("github.com/segmentio/kafka-go"), zones: staysOnLeaders, lacks: []string{oauthBearer}},
	{name: "franz-go", runtime: "go", driver: goDriver(franzModule), transactional: true, zones: followsRedirects},
}

func javaDriver(t *trial) []string  { return t.java("QuickStart") }
func kcatDriver(*trial) []string    { return []string{clientsDir + "kcat.sh"} }
func kafkajsDriver(*trial) []string { return []string{"node", clientsDir + "node/kafkajs.js"} }

func pythonDriver(library string) func(*trial) []string {
	return func(t *trial) []string {
		return []string{t.installed["python"] + "/venv/bin/python", clientsDir + "python/with_" + library + ".py"}
	}
}

func goDriver(module string) func(*trial) []string {
	return func(t *trial) []string { return []string{t.installed["go"] + "/quickstart", module} }
}
