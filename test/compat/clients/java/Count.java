import java.util.Properties;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.serialization.Serdes;
import org.apache.kafka.streams.*;
import org.apache.kafka.streams.kstream.*;
import org.apache.kafka.streams.processor.StateRestoreListener;

/**
 * A stateful Kafka Streams application: counts numbers by their last digit, through a repartition topic and a RocksDB
 * store with a changelog. Arguments: BOOTSTRAP APPLICATION INPUT OUTPUT STATE_DIR [NAME=VALUE]...
 */
public class Count {
    public static void main(String[] args) {
        var config = new Properties();
        config.put("bootstrap.servers", args[0]);
        config.put("application.id", args[1]);
        config.put("state.dir", args[4]);
        config.put("commit.interval.ms", "1000"); // The default delays every result by up to 30 s.
        for (int i = 5; i < args.length; i++) config.put(args[i].split("=")[0], args[i].split("=")[1]);

        var builder = new StreamsBuilder();
        builder.stream(args[2], Consumed.with(Serdes.String(), Serdes.String()))
            .groupBy((key, value) -> value.substring(value.length() - 1), Grouped.with(Serdes.String(), Serdes.String()))
            .count(Materialized.as("counts"))
            .toStream()
            .mapValues((digit, count) -> digit + "=" + count)
            .to(args[3], Produced.with(Serdes.String(), Serdes.String()));

        var streams = new KafkaStreams(builder.build(), config);
        streams.setGlobalStateRestoreListener(new StateRestoreListener() {
            public void onRestoreStart(TopicPartition changelog, String store, long start, long end) {}
            public void onBatchRestored(TopicPartition changelog, String store, long offset, long records) {}
            public void onRestoreEnd(TopicPartition changelog, String store, long records) {
                if (records > 0) System.out.println("restored " + records + " records from " + changelog);
            }
        });
        Runtime.getRuntime().addShutdownHook(new Thread(streams::close));
        streams.start();
    }
}
