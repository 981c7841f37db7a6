// The kafkajs driver; see ../README.md.
const fs = require('fs')
const readline = require('readline')
const { Kafka } = require('kafkajs')

const [command, bootstrap, ...args] = process.argv.slice(2)
const kafka = new Kafka({ brokers: bootstrap.split(','), ...login(process.env) })

function login({ LOGIN_CA, LOGIN_KEY_PAIR, LOGIN_MECHANISM, LOGIN_USER: username, LOGIN_SECRET: secret }) {
  if (!LOGIN_CA) return {}
  const ca = fs.readFileSync(LOGIN_CA)
  if (LOGIN_KEY_PAIR) return { ssl: { ca, cert: fs.readFileSync(LOGIN_KEY_PAIR), key: fs.readFileSync(LOGIN_KEY_PAIR) } }
  const credential =
    LOGIN_MECHANISM === 'OAUTHBEARER' ? { oauthBearerProvider: async () => ({ value: secret }) } : { username, password: secret }
  return { ssl: { ca }, sasl: { mechanism: LOGIN_MECHANISM.toLowerCase(), ...credential } }
}

async function connected(client, use) {
  await client.connect()
  await use(client)
  await client.disconnect()
}

const messages = (from, to) => Array.from({ length: to - from }, (_, i) => ({ key: `${+from + i}`, value: `${+from + i}` }))

const commands = {
  version: async () => console.log(require('kafkajs/package.json').version),

  create: (topic, replicas) =>
    connected(kafka.admin(), admin => admin.createTopics({ topics: [{ topic, numPartitions: 3, replicationFactor: +replicas }] })),

  produce: (topic, from, to) => connected(kafka.producer(), producer => producer.send({ topic, messages: messages(from, to) })),

  transact: (topic, id) =>
    connected(kafka.producer({ transactionalId: id, idempotent: true, maxInFlightRequests: 1 }), async producer => {
      let transaction
      const instructions = {
        begin: async () => (transaction = await producer.transaction()),
        send: (from, to) => transaction.send({ topic, messages: messages(from, to) }),
        offset: offset => transaction.sendOffsets({ consumerGroupId: id, topics: [{ topic: id, partitions: [{ partition: 0, offset }] }] }),
        commit: () => transaction.commit(),
        abort: () => transaction.abort(),
      }
      for await (const line of readline.createInterface({ input: process.stdin })) {
        const [name, ...numbers] = line.split(' ')
        await instructions[name](...numbers)
        console.log('done')
      }
    }),

  // The consumer is read_committed by default.
  consume: (topic, groupId) =>
    connected(kafka.consumer({ groupId }), async consumer => {
      const stopped = new Promise(resolve => process.once('SIGTERM', resolve))
      await consumer.subscribe({ topic, fromBeginning: true })
      await consumer.run({ eachMessage: async ({ message }) => console.log(`record ${message.value}`) })
      await stopped
    }),

  list: () => connected(kafka.admin(), async admin => (await admin.listGroups()).groups.forEach(group => console.log(group.groupId))),

  describe: group => connected(kafka.admin(), async admin => console.log((await admin.describeGroups([group])).groups[0].members.length)),

  delete: group => connected(kafka.admin(), admin => admin.deleteGroups([group])),
}

// After a failover, the process can stay alive although the client has disconnected.
commands[command](...args).then(() => process.exit())
