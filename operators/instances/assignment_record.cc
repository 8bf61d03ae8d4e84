#include "operators/instances/assignment_record.h"

#include "assignment.pb.h"

#include <weir/runtime/murmur2.h>

#include <utility>

namespace weir::internal {
namespace {

using AssignmentProto = operators::AssignmentRecord;

void write_report(const InstanceReport& report, AssignmentProto::Report& out) {
  out.set_sequence(report.sequence);
  out.set_read_from(report.read_from.value());
  out.set_read_to(report.read_to.value());
  out.set_is_leaving(report.content.is_leaving);
  for (const auto& [member_id, inputs] : report.content.claims) {
    AssignmentProto::Thread& thread = *out.add_threads();
    thread.set_member_id(member_id);
    AssignmentProto::Partitions* topic = nullptr;
    for (const TopicPartition& input : inputs) {
      if (topic == nullptr || topic->topic() != input.topic) {
        topic = thread.add_claimed();
        topic->set_topic(input.topic);
      }
      topic->add_partitions(input.partition.value());
    }
  }
  out.mutable_stale()->Add(report.content.stale.begin(), report.content.stale.end());
  out.mutable_current()->Add(report.content.current.begin(), report.content.current.end());
}

InstanceReport read_report(const AssignmentProto::Report& in, std::uint32_t layout) {
  InstanceReport report{.sequence = in.sequence(),
                        .read_from = Offset(in.read_from()),
                        .read_to = Offset(in.read_to()),
                        .content = {.layout = layout,
                                    .is_leaving = in.is_leaving(),
                                    .stale = {in.stale().begin(), in.stale().end()},
                                    .current = {in.current().begin(), in.current().end()}}};
  for (const AssignmentProto::Thread& thread : in.threads()) {
    std::set<TopicPartition>& inputs = report.content.claims[thread.member_id()];
    for (const AssignmentProto::Partitions& topic : thread.claimed()) {
      for (const std::int32_t partition : topic.partitions()) {
        inputs.insert({topic.topic(), PartitionId(partition)});
      }
    }
  }
  return report;
}

void write_frontier(const FrontierReport& report, AssignmentProto::Frontier& out) {
  out.set_sub_topology(static_cast<std::uint32_t>(report.sub_topology));
  out.set_author(report.author);
  out.set_time(report.frontier.time);
  out.set_tie(report.frontier.tie);
  out.set_target_time(report.target_time);
  if (report.wait.has_value()) {
    out.set_wait_topic(report.wait->partition.topic);
    out.set_wait_partition(report.wait->partition.partition.value());
    out.set_wait_offsets(report.wait->unread_offsets);
    out.set_wait_time(report.wait->time);
  }
}

FrontierReport read_frontier(const AssignmentProto::Frontier& in) {
  FrontierReport report{.sub_topology = in.sub_topology(),
                        .author = in.author(),
                        .frontier = {.time = in.time(), .tie = in.tie()},
                        .target_time = in.target_time()};
  if (!in.wait_topic().empty()) {
    report.wait = TaskWait{.partition = {in.wait_topic(), PartitionId(in.wait_partition())},
                           .unread_offsets = in.wait_offsets(),
                           .time = in.wait_time()};
  }
  return report;
}

}  // namespace

std::uint32_t layout_of(std::span<const TaskSpec> tasks) {
  std::string text;
  for (const TaskSpec& task : tasks) {
    text.append(task.id.to_string()).append(task.has_state ? "+" : "-");
    for (const TopicPartition& input : task.inputs) {
      text.append(input.to_string()).append(" ");
    }
  }
  return static_cast<std::uint32_t>(murmur2(text));
}

std::string encode_assignment_message(const AssignmentMessage& message) {
  AssignmentProto out;
  out.set_layout(message.layout);
  if (message.report.has_value()) {
    write_report(*message.report, *out.mutable_report());
  }
  for (const FrontierReport& frontier : message.frontiers) {
    write_frontier(frontier, *out.add_frontiers());
  }
  return out.SerializeAsString();
}

std::optional<AssignmentMessage> decode_assignment_message(ByteView bytes) {
  AssignmentProto in;
  if (!in.ParseFromArray(bytes.data(), static_cast<int>(bytes.size()))) {
    return std::nullopt;
  }
  AssignmentMessage message{.layout = in.layout()};
  if (in.has_report()) {
    message.report = read_report(in.report(), in.layout());
  }
  for (const AssignmentProto::Frontier& frontier : in.frontiers()) {
    message.frontiers.push_back(read_frontier(frontier));
  }
  return message;
}

}  // namespace weir::internal
