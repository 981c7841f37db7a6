import java.io.*;
import java.time.Duration;
import java.util.*;
import java.util.concurrent.Future;
import org.apache.kafka.clients.admin.*;
import org.apache.kafka.clients.consumer.*;
import org.apache.kafka.clients.producer.*;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.errors.WakeupException;
import org.apache.kafka.common.serialization.*;

/**
 * The Java client's driver; see ../README.md. Arguments after those of consume are consumer configs (NAME=VALUE), or
 * "regex" to subscribe to every topic that starts with the topic's name.
 */
public class QuickStart {
    public static void main(String[] args) throws Exception {
        var config = new Properties();
        config.put("bootstrap.servers", args[1]);
        var login = System.getenv("LOGIN_PROPERTIES");
        if (login != null) config.putAll(org.apache.kafka.common.utils.Utils.loadProps(login));
        switch (args[0]) {
            case "version" -> System.out.println(ResourceBundle.getBundle("kafka.kafka-version").getString("version"));
            case "produce" -> produce(config, args[2], Integer.parseInt(args[3]), Integer.parseInt(args[4]));
            case "transact" -> transact(config, args[2], args[3]);
            case "consume" -> consume(config, args[2], args[3], List.of(args).subList(4, args.length));
            default -> administer(config, args);
        }
    }

    static void administer(Properties config, String[] args) throws Exception {
        try (var admin = Admin.create(config)) {
            switch (args[0]) {
                case "create" -> admin.createTopics(List.of(new NewTopic(args[2], 3, Short.parseShort(args[3])))).all().get();
                case "list" -> admin.listGroups().all().get().forEach(group -> System.out.println(group.groupId()));
                case "describe" -> System.out.println(
                    admin.describeConsumerGroups(List.of(args[2])).all().get().get(args[2]).members().size());
                case "delete" -> admin.deleteConsumerGroups(List.of(args[2])).all().get();
                default -> throw new IllegalArgumentException("unknown command " + args[0]);
            }
        }
    }

    static void produce(Properties config, String topic, int from, int to) throws Exception {
        try (var producer = new KafkaProducer<>(config, new StringSerializer(), new StringSerializer())) {
            send(producer, topic, from, to);
        }
    }

    static void send(Producer<String, String> producer, String topic, int from, int to) throws Exception {
        var sent = new ArrayList<Future<RecordMetadata>>();
        for (int n = from; n < to; n++) sent.add(producer.send(new ProducerRecord<>(topic, "" + n, "" + n)));
        for (var result : sent) result.get();
    }

    static void transact(Properties config, String topic, String id) throws Exception {
        try (var producer = new KafkaProducer<>(with(config, "transactional.id", id), new StringSerializer(), new StringSerializer());
             var consumer = new KafkaConsumer<>(with(config, "group.id", id), new StringDeserializer(), new StringDeserializer())) {
            producer.initTransactions();
            var input = new BufferedReader(new InputStreamReader(System.in));
            for (String line; (line = input.readLine()) != null; System.out.println("done")) {
                var words = line.split(" ");
                switch (words[0]) {
                    case "begin" -> producer.beginTransaction();
                    case "send" -> send(producer, topic, Integer.parseInt(words[1]), Integer.parseInt(words[2]));
                    case "offset" -> producer.sendOffsetsToTransaction(
                        Map.of(new TopicPartition(id, 0), new OffsetAndMetadata(Long.parseLong(words[1]))), consumer.groupMetadata());
                    case "commit" -> producer.commitTransaction();
                    case "abort" -> producer.abortTransaction();
                    default -> throw new IllegalArgumentException("unknown instruction " + line);
                }
            }
        }
    }

    static Properties with(Properties config, String name, String value) {
        var copy = (Properties) config.clone();
        copy.put(name, value);
        return copy;
    }

    static void consume(Properties config, String topic, String group, List<String> options) {
        config.put("group.id", group);
        config.put("auto.offset.reset", "earliest");
        options.stream().map(option -> option.split("=", 2)).filter(pair -> pair.length == 2).forEach(pair -> config.put(pair[0], pair[1]));
        var listener = new ConsumerRebalanceListener() {
            public void onPartitionsRevoked(Collection<TopicPartition> partitions) { System.out.println("revoked " + partitions); }
            public void onPartitionsAssigned(Collection<TopicPartition> partitions) { System.out.println("assigned " + partitions); }
        };
        try (var consumer = new KafkaConsumer<>(config, new StringDeserializer(), new StringDeserializer())) {
            Shutdown.onSignal(consumer::wakeup);
            if (options.contains("regex")) consumer.subscribe(new SubscriptionPattern(topic + ".*"), listener);
            else consumer.subscribe(List.of(topic), listener);
            while (true) {
                for (var record : consumer.poll(Duration.ofSeconds(1))) System.out.println("record " + record.value());
            }
        } catch (WakeupException stopped) {
            // Closing the consumer has committed its offsets and left the group.
        }
    }
}
