#include "tests/cluster/sim/admin_churn.h"

namespace weir::log::sim {
namespace {

constexpr auto kIgnoreResult = [](const auto&... /*result*/) {};
constexpr ControllerClient::Options kHasty{.timeout = ms(1000)};

}  // namespace

AdminChurn::AdminChurn(Clients& clients, TopicSpec scratch, const SimProducer& trimmed,
                       int lowest_min_isr)
    : cluster_(clients.cluster),
      simulation_(clients.cluster.simulation()),
      scratch_(std::move(scratch)),
      trimmed_(trimmed),
      lowest_min_isr_(lowest_min_isr),
      client_(clients) {}

void AdminChurn::act() {
  SimNode& node = simulation_.pick(cluster_.nodes());
  if (!node.is_up()) {
    return;
  }
  ControllerClient& controller = node.cluster().controller();
  const PartitionHistory& partition = simulation_.pick(cluster_.history().partitions);
  switch (simulation_.rng().below(6)) {
    case 0:
    case 1:
      reassign(controller, partition);
      break;
    case 2:
      controller.elect_leaders(ControllerClient::Election::kPreferred, {partition.name}, kHasty,
                               kIgnoreResult);
      break;
    case 3:
      controller.alter_topic(
          partition.name.topic,
          {{"min.insync.replicas", std::to_string(simulation_.rng().between(lowest_min_isr_, 3))}},
          {}, kHasty, kIgnoreResult);
      break;
    case 4:
      recreate(controller);
      break;
    default:
      delete_records();
  }
}

void AdminChurn::reassign(ControllerClient& controller, const PartitionHistory& partition) {
  std::optional<NodeIds> target;
  if (partition.state.adding.empty() || simulation_.percent(50)) {
    const std::size_t size = simulation_.percent(25) ? 2 : 3;
    target.emplace();
    while (target->size() < size) {
      if (const NodeId node = client_.any_node(); !has_node(*target, node)) {
        target->push_back(node);
      }
    }
  }
  controller.reassign({{partition.name, target}}, kHasty, kIgnoreResult);
}

void AdminChurn::recreate(ControllerClient& controller) {
  const auto create = [this, &controller](const ControllerResult& /*result*/) {
    controller.create_topic(scratch_, {}, kHasty, kIgnoreResult);
  };
  if (const TopicImage* topic = cluster_.history().image.find(scratch_.name)) {
    controller.delete_topic(topic->id, kHasty, create);
  } else {
    create({});
  }
}

// The last acknowledged batch stays, because a new replica learns the producer's sequence number
// from it. The new start may be inside a batch (KAFKA-6975).
void AdminChurn::delete_records() {
  if (trimmed_.acknowledged().empty()) {
    return;
  }
  const Write& last = trimmed_.acknowledged().back();
  PartitionHistory& partition = *cluster_.history().find(last.partition);
  const Offset before(std::max<std::int64_t>(
      0, last.offset.value() - static_cast<std::int64_t>(simulation_.rng().below(8))));
  partition.deleted_below = std::max(partition.deleted_below, before);
  simulation_.note(fmt::format("delete {} below {}", last.partition.to_string(), before.value()));
  protocol::DeleteRecordsRequest request{.timeout_ms = 1000};
  request.topics.push_back(
      {last.partition.topic, {{last.partition.partition.value(), before.value()}}});
  client_.call(partition.state.leader, request, kIgnoreResult);
}

}  // namespace weir::log::sim
