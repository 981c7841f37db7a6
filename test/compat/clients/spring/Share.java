import java.util.Map;
import org.apache.kafka.common.serialization.StringDeserializer;
import org.springframework.context.annotation.*;
import org.springframework.kafka.annotation.*;
import org.springframework.kafka.config.ShareKafkaListenerContainerFactory;
import org.springframework.kafka.core.DefaultShareConsumerFactory;

/**
 * A share listener that prints "record VALUE" for each record that it accepts. It throws for values that end in 7,
 * which makes the container reject them. Arguments: BOOTSTRAP TOPIC GROUP.
 */
@Configuration(proxyBeanMethods = false)
@EnableKafka
public class Share {
    public static void main(String[] args) {
        System.getProperties().putAll(Map.of("bootstrap", args[0], "topic", args[1], "group", args[2]));
        new AnnotationConfigApplicationContext(Share.class).registerShutdownHook();
    }

    @Bean
    static ShareKafkaListenerContainerFactory<String, String> containers() {
        return new ShareKafkaListenerContainerFactory<>(new DefaultShareConsumerFactory<>(Map.of(
            "bootstrap.servers", System.getProperty("bootstrap"),
            "key.deserializer", StringDeserializer.class, "value.deserializer", StringDeserializer.class)));
    }

    @KafkaListener(topics = "${topic}", groupId = "${group}", containerFactory = "containers")
    public void listen(String value) throws InterruptedException {
        Thread.sleep(20); // so that a broker can be killed while records are locked
        if (value.endsWith("7")) throw new IllegalArgumentException("cannot process " + value);
        System.out.println("record " + value);
    }
}
