import java.util.Map;
import java.util.Set;
import org.apache.kafka.common.errors.PolicyViolationException;
import org.apache.kafka.server.policy.CreateTopicPolicy;

/** Allows few topic settings, as managed services do, and does not say which one it refuses. */
public class FewSettingsPolicy implements CreateTopicPolicy {
    private static final Set<String> ALLOWED = Set.of("cleanup.policy", "compression.type", "max.message.bytes",
            "message.timestamp.type", "retention.bytes", "retention.ms");

    @Override
    public void validate(RequestMetadata request) {
        boolean isKafkas = request.topic().equals("__consumer_offsets") || request.topic().equals("__transaction_state");
        if (!isKafkas && !ALLOWED.containsAll(request.configs().keySet())) {
            throw new PolicyViolationException("The request breaks the rules of this platform.");
        }
    }

    @Override
    public void configure(Map<String, ?> settings) {}

    @Override
    public void close() {}
}
