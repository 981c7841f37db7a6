import java.io.File;
import java.nio.file.*;
import java.util.Comparator;
import java.util.concurrent.CountDownLatch;
import org.apache.flink.api.common.eventtime.WatermarkStrategy;
import org.apache.flink.api.common.functions.MapFunction;
import org.apache.flink.api.common.serialization.SimpleStringSchema;
import org.apache.flink.api.common.state.CheckpointListener;
import org.apache.flink.configuration.Configuration;
import org.apache.flink.connector.base.DeliveryGuarantee;
import org.apache.flink.connector.kafka.sink.*;
import org.apache.flink.connector.kafka.source.KafkaSource;
import org.apache.flink.runtime.state.*;
import org.apache.flink.streaming.api.checkpoint.CheckpointedFunction;
import org.apache.flink.streaming.api.environment.StreamExecutionEnvironment;
import org.apache.flink.streaming.api.functions.sink.v2.DiscardingSink;

/**
 * A Flink job that copies a topic through an exactly-once KafkaSink. It resumes from the newest checkpoint in DIR, if
 * there is one. Arguments: BOOTSTRAP INPUT OUTPUT NAMING_STRATEGY DIR.
 */
public class Copy {
    public static void main(String[] args) throws Exception {
        var checkpoints = Files.createDirectories(Path.of(args[4], "checkpoints"));
        var config = new Configuration();
        config.setString("parallelism.default", "1");
        config.setString("rest.bind-address", "127.0.0.1");
        config.setString("jobmanager.bind-host", "127.0.0.1");
        config.setString("taskmanager.bind-host", "127.0.0.1");
        config.setString("execution.checkpointing.interval", "2 s");
        config.setString("execution.checkpointing.dir", checkpoints.toUri().toString());
        config.setString("restart-strategy.type", "none"); // A restart could hide an error.
        try (var files = Files.walk(checkpoints)) {
            files.filter(file -> file.endsWith("_metadata")).max(Comparator.comparing(file -> file.toFile().lastModified()))
                .ifPresent(newest -> config.setString("execution.state-recovery.path", newest.toUri().toString()));
        }

        var source = KafkaSource.<String>builder().setBootstrapServers(args[0]).setTopics(args[1])
            .setValueOnlyDeserializer(new SimpleStringSchema()).build();
        var sink = KafkaSink.<String>builder().setBootstrapServers(args[0])
            .setRecordSerializer(KafkaRecordSerializationSchema.<String>builder().setTopic(args[2])
                .setKeySerializationSchema(new SimpleStringSchema()).setValueSerializationSchema(new SimpleStringSchema()).build())
            .setDeliveryGuarantee(DeliveryGuarantee.EXACTLY_ONCE).setTransactionalIdPrefix(args[2])
            .setTransactionNamingStrategy(TransactionNamingStrategy.valueOf(args[3])).build();

        var environment = StreamExecutionEnvironment.getExecutionEnvironment(config);
        var records = environment.fromSource(source, WatermarkStrategy.noWatermarks(), "input");
        // Both branches run in one thread, and the first is notified of a completed checkpoint first.
        records.map(new Stall(new File(args[4], "stall"))).sinkTo(new DiscardingSink<>());
        records.sinkTo(sink);
        environment.execute();
    }

    /** If a file exists when a record arrives, deletes it and blocks the task once a checkpoint with the record completes. */
    public static class Stall implements MapFunction<String, String>, CheckpointedFunction, CheckpointListener {
        private final File trigger;
        private boolean triggered;
        private long checkpoint = Long.MAX_VALUE;

        Stall(File trigger) { this.trigger = trigger; }

        public String map(String value) {
            triggered |= trigger.delete();
            return value;
        }

        public void initializeState(FunctionInitializationContext context) {}

        public void snapshotState(FunctionSnapshotContext context) {
            if (triggered) checkpoint = Math.min(checkpoint, context.getCheckpointId());
        }

        public void notifyCheckpointComplete(long completed) throws InterruptedException {
            if (completed < checkpoint) return;
            System.out.println("stalled before the commit of checkpoint " + completed);
            new CountDownLatch(1).await();
        }
    }
}
