#include "log/client/kafka/bootstrap.h"
#include "log/client/kafka/broker_watcher.h"
#include "log/client/kafka/kafka_admin.h"
#include "log/client/kafka/kafka_group.h"
#include "log/client/kafka/kafka_sink.h"
#include "log/client/kafka/kafka_source.h"
#include "log/client/kafka/silence_watch.h"

#include <weir/log/kafka_backend.h>
#include <weir/runtime/internal/host_owned.h>

namespace weir::log {

struct KafkaBackend::State : weir::internal::HostOwned {
  State(std::shared_ptr<kafka::ClientContext> shared, std::unique_ptr<kafka::Client> uncommitted,
        std::unique_ptr<kafka::Client> committed)
      : context(std::move(shared)),
        client(std::move(uncommitted)),
        stable_client(std::move(committed)) {}

  std::unique_ptr<kafka::SilenceWatch> silence_watch = {};  // first: the destructors can block
  std::shared_ptr<kafka::ClientContext> context;
  std::unique_ptr<kafka::Client> client;
  std::unique_ptr<kafka::Client> stable_client;
  std::string cluster_id = {};
  kafka::TopicCatalog topics{*client};
  kafka::PartitionWatcher partitions{*client};
  kafka::Coordinators coordinators{context};
  kafka::KafkaAdmin admin{*client, *stable_client, topics, coordinators};
  std::unique_ptr<kafka::BrokerWatcher> watcher = {};
};

Result<std::unique_ptr<KafkaBackend>> KafkaBackend::open(const std::string& bootstrap_servers,
                                                         const KafkaOptions& options) {
  WEIR_TRY_ASSIGN(auto config, kafka::ClientConfig::parse(bootstrap_servers, options));
  const auto context = std::make_shared<kafka::ClientContext>(std::move(config));
  auto silence_watch = kafka::SilenceWatch::start(context);
  const auto spec_of = [](const char* isolation) {
    return kafka::ClientSpec{.required = {{"isolation.level", isolation}}};
  };
  const Duration timeout = context->config().api_timeout;
  WEIR_TRY_ASSIGN(auto client, kafka::connect_first_client(context, spec_of("read_uncommitted")));
  context->set_logged_in();
  WEIR_TRY_ASSIGN(auto stable_client, kafka::Client::create(context, spec_of("read_committed")));
  auto state = std::make_unique<State>(context, std::move(client), std::move(stable_client));
  state->silence_watch = std::move(silence_watch);
  char* id = rd_kafka_clusterid(state->client->get(), kafka::to_ms(timeout));
  state->cluster_id = kafka::text_of(id);
  rd_kafka_mem_free(state->client->get(), id);
  if (options.unix_socket.empty()) {  // there, a brief outage is a change of the holder
    context->enable_outage_warnings();
    state->watcher = std::make_unique<kafka::BrokerWatcher>(context);
  }
  return std::unique_ptr<KafkaBackend>(new KafkaBackend(std::move(state)));
}

KafkaBackend::KafkaBackend(std::unique_ptr<State> state) : state_(std::move(state)) {}

// A client that ~GroupMember abandoned outlives the backend and keeps refreshing its token.
KafkaBackend::~KafkaBackend() {
  if (state_->check_attended().ok()) {
    state_->context->tokens().close();
  }
}

Admin& KafkaBackend::admin() {
  return state_->admin;
}

const std::string& KafkaBackend::cluster_id() const {
  return state_->cluster_id;
}

Result<std::unique_ptr<RecordSource>> KafkaBackend::make_source(const SourceOptions& options) {
  WEIR_TRY(state_->check_process());
  return std::unique_ptr<RecordSource>(
      std::make_unique<kafka::KafkaSource>(state_->context, options));
}

Result<std::unique_ptr<RecordSink>> KafkaBackend::make_sink(const SinkOptions& options) {
  WEIR_TRY(state_->check_process());
  return kafka::KafkaSink::create(state_->context, state_->topics, state_->partitions, options);
}

Result<std::unique_ptr<Group>> KafkaBackend::make_group(const std::string& group_id) {
  return make_group_member(group_id, {});
}

Result<std::unique_ptr<Group>> KafkaBackend::make_group_member(const std::string& group_id,
                                                               const GroupOptions& options) {
  WEIR_TRY(state_->check_process());
  if (group_id.empty() || group_id.find('\0') != std::string::npos) {
    return Error(Errc::kInvalidArgument, "a group id must not be empty or contain a NUL character");
  }
  if (options.assignor != nullptr) {
    return Error(
        Errc::kUnsupported,
        "group " + group_id +
            ": librdkafka has no custom assignors; use range, roundrobin or cooperative-sticky");
  }
  return std::unique_ptr<Group>(std::make_unique<kafka::KafkaGroup>(
      state_->context, state_->topics, state_->coordinators, group_id, options));
}

}  // namespace weir::log
