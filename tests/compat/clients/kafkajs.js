// Drives KafkaJS (README.md).
const readline = require('node:readline')
const { CompressionTypes, ConfigResourceTypes, Kafka, logLevel } = require('kafkajs')

const kafka = new Kafka({ brokers: [process.argv[2]], logLevel: logLevel.NOTHING })
const admin = kafka.admin()
const consumers = {}
const producers = {}
const transactions = {}
const codecs = { none: CompressionTypes.None, gzip: CompressionTypes.GZIP }

const emit = (...fields) => console.log(fields.join('\t'))
const messages = (partition, values) => values.map((value) => ({ partition: Number(partition), value }))

async function subscribe(groupId, topic) {
  const consumer = kafka.consumer({ groupId, heartbeatInterval: 100, maxWaitTimeInMs: 100 })
  consumer.on(consumer.events.CRASH, ({ payload }) => console.error(payload.error))
  await consumer.connect()
  await consumer.subscribe({ topics: [topic], fromBeginning: true })
  return consumer
}

// A command that has results returns them as an array.
const commands = {
  async create(topic, count) {
    if (!(await admin.createTopics({ topics: [{ topic, numPartitions: Number(count) }] }))) {
      throw new Error('the topic already exists')
    }
  },
  async grow(topic, count) {
    await admin.createPartitions({ topicPartitions: [{ topic, count: Number(count) }] })
  },
  async delete(topic) {
    await admin.deleteTopics({ topics: [topic] })
  },
  topics: () => admin.listTopics(),
  partitions: async (topic) => [(await admin.fetchTopicMetadata({ topics: [topic] })).topics[0].partitions.length],
  async set(topic, name, value) {
    await admin.alterConfigs({
      resources: [{ type: ConfigResourceTypes.TOPIC, name: topic, configEntries: [{ name, value }] }],
    })
  },
  async get(topic, name) {
    const { resources } = await admin.describeConfigs({
      resources: [{ type: ConfigResourceTypes.TOPIC, name: topic, configNames: [name] }],
    })
    return resources[0].configEntries.map((entry) => entry.configValue)
  },
  groups: async () => (await admin.listGroups()).groups.map((group) => group.groupId),
  members: async (group) => [(await admin.describeGroups([group])).groups[0].members.length],
  async 'delete-group'(group) {
    await admin.deleteGroups([group])
  },
  async committed(groupId, topic) {
    const [{ partitions }] = await admin.fetchOffsets({ groupId, topics: [topic] })
    return [partitions.reduce((sum, { offset }) => sum + Math.max(offset, 0), 0)]
  },
  async produce(topic, partition, codec, ...values) {
    const producer = kafka.producer({ idempotent: true })
    await producer.connect()
    await producer.send({ topic, compression: codecs[codec], messages: messages(partition, values) })
    await producer.disconnect()
  },
  async join(member, group, topic) {
    const consumer = (consumers[member] = await subscribe(group, topic))
    consumer.on(consumer.events.GROUP_JOIN, ({ payload }) =>
      emit('assigned', member, ...(payload.memberAssignment[topic] ?? [])))
    await consumer.run({ eachMessage: async ({ message }) => emit('record', member, message.value) })
  },
  leave: (member) => consumers[member].disconnect(),
  async begin(name, transactionalId) {
    producers[name] ??= kafka.producer({ transactionalId, idempotent: true, maxInFlightRequests: 1 })
    await producers[name].connect()
    transactions[name] = await producers[name].transaction()
  },
  async send(name, topic, ...values) {
    await transactions[name].send({ topic, messages: messages(0, values) })
  },
  commit: (name) => transactions[name].commit(),
  abort: (name) => transactions[name].abort(),
  async copy(group, source, target, count, end) {
    const consumer = await subscribe(group, source)
    const read = []
    await new Promise((resolve) => consumer.run({
      autoCommit: false,
      eachMessage: async ({ message }) => read.push(message) === Number(count) && resolve(),
    }))
    const copied = read.slice(0, Number(count))
    const offset = String(Number(copied.at(-1).offset) + 1)
    await commands.begin(group, group)
    await commands.send(group, target, ...copied.map((message) => message.value))
    await transactions[group].sendOffsets({
      consumerGroupId: group, topics: [{ topic: source, partitions: [{ partition: 0, offset }] }],
    })
    await commands[end](group)
    await consumer.disconnect()
  },
}

async function main() {
  await admin.connect()
  for await (const line of readline.createInterface({ input: process.stdin })) {
    const [command, ...parameters] = line.split('\t')
    try {
      emit('ok', ...((await commands[command](...parameters)) ?? []))
    } catch (error) {
      emit('error', error.type, error.message)
    }
  }
}

main()
