import java.time.Duration;
import java.util.*;
import org.apache.kafka.clients.consumer.*;
import org.apache.kafka.common.KafkaException;
import org.apache.kafka.common.errors.WakeupException;
import org.apache.kafka.common.serialization.*;

/**
 * A member of a share group that prints "record VALUE" for each record that it accepts, and a fatal exception.
 * Arguments: BOOTSTRAP TOPIC GROUP implicit|explicit. In explicit mode, it releases values that end in 3 once,
 * rejects those that end in 7, and renews its lock on "slow" for 20 s.
 */
public class Share {
    static long slowSince;

    public static void main(String[] args) throws Exception {
        Map<String, Object> config =
            Map.of("bootstrap.servers", args[0], "group.id", args[2], "share.acknowledgement.mode", args[3]);
        var main = Thread.currentThread();
        try (var consumer = new KafkaShareConsumer<>(config, new StringDeserializer(), new StringDeserializer())) {
            Runtime.getRuntime().addShutdownHook(new Thread(() -> {
                consumer.wakeup();
                try { main.join(); } catch (InterruptedException e) { throw new IllegalStateException(e); }
            }));
            consumer.subscribe(List.of(args[1]));
            while (true) {
                for (var record : consumer.poll(Duration.ofSeconds(1))) {
                    Thread.sleep(20); // so that a broker can be killed while records are locked
                    var outcome = AcknowledgeType.ACCEPT;
                    if (args[3].equals("explicit")) consumer.acknowledge(record, outcome = outcomeOf(record));
                    if (outcome == AcknowledgeType.ACCEPT) System.out.println("record " + record.value());
                }
            }
        } catch (WakeupException e) {
            // SIGTERM
        } catch (KafkaException e) {
            System.out.println(e.getClass().getSimpleName() + ": " + e.getMessage());
        }
    }

    static AcknowledgeType outcomeOf(ConsumerRecord<String, String> record) throws InterruptedException {
        short deliveries = record.deliveryCount().get();
        if (record.value().equals("slow")) {
            System.out.println("slow delivery " + deliveries);
            if (slowSince == 0) slowSince = System.nanoTime();
            Thread.sleep(1000);
            // The older client that also compiles this class has no RENEW.
            return AcknowledgeType.valueOf(System.nanoTime() - slowSince < 20e9 ? "RENEW" : "ACCEPT");
        }
        if (record.value().endsWith("3") && deliveries == 1) return AcknowledgeType.RELEASE;
        return record.value().endsWith("7") ? AcknowledgeType.REJECT : AcknowledgeType.ACCEPT;
    }
}
