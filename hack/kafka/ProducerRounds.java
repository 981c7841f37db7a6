import java.io.BufferedReader;
import java.io.InputStreamReader;
import org.apache.kafka.tools.ProducerPerformance;

/**
 * Runs Kafka's ProducerPerformance once for each line of arguments on standard input, and prints "round finished" after
 * each. The rounds of a benchmark then share a warmed-up client JVM.
 */
public class ProducerRounds {
    public static void main(String[] args) throws Exception {
        BufferedReader input = new BufferedReader(new InputStreamReader(System.in));
        for (String line; (line = input.readLine()) != null; ) {
            ProducerPerformance.main(line.split(" "));
            System.out.println("round finished");
        }
    }
}
