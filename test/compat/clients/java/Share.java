import java.time.Duration;
import java.util.*;
import org.apache.kafka.clients.consumer.KafkaShareConsumer;
import org.apache.kafka.common.KafkaException;
import org.apache.kafka.common.serialization.*;

/** Consumes in a share group and prints the exception, if any. Arguments: BOOTSTRAP TOPIC. */
public class Share {
    public static void main(String[] args) {
        var config = new Properties();
        config.put("bootstrap.servers", args[0]);
        config.put("group.id", "compat-share");
        try (var consumer = new KafkaShareConsumer<>(config, new StringDeserializer(), new StringDeserializer())) {
            consumer.subscribe(List.of(args[1]));
            for (int second = 0; second < 60; second++) consumer.poll(Duration.ofSeconds(1));
            System.out.println("no exception");
        } catch (KafkaException e) {
            System.out.println(e.getClass().getSimpleName() + ": " + e.getMessage());
        }
    }
}
