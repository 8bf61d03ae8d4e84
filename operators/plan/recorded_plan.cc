#include "operators/plan/recorded_plan.h"

#include "recorded_plan.pb.h"

#include <weir/state/field_codec.h>

#include <fmt/format.h>

#include <algorithm>

namespace weir::internal {

namespace {

constexpr std::uint32_t kFirstFormat = 1;
constexpr std::uint32_t kFamiliesFormat = 4;
constexpr std::uint32_t kFormat = 5;
constexpr std::uint32_t kBaseFormat = 3;

using File = operators::RecordedPlanFile;

template <class Repeated>
std::vector<std::string> strings(const Repeated& field) {
  return {field.begin(), field.end()};
}

void write_sub_topology(const RecordedPlan::SubTopology& from, File::SubTopology& to) {
  to.mutable_source_topics()->Assign(from.source_topics.begin(), from.source_topics.end());
  to.mutable_sink_topics()->Assign(from.sink_topics.begin(), from.sink_topics.end());
  to.mutable_stores()->Assign(from.stores.begin(), from.stores.end());
  to.set_tasks(from.tasks);
}

void write_store(const RecordedPlan::Store& from, File::Store& to) {
  to.set_name(from.name);
  to.set_key_serde(from.key_serde);
  to.set_value_serde(from.value_serde);
  to.set_key_layout(from.key_layout);
  to.set_value_layout(from.value_layout);
  to.set_changelog_topic(from.changelog_topic);
  to.set_emit(static_cast<std::uint32_t>(from.emit));
  to.set_row_lifetime_ms(from.row_lifetime_ms);
  for (const ColumnMember& member : from.column_members) {
    File::ColumnMember& written = *to.add_column_members();
    written.set_name(member.name);
    written.set_offset(member.offset);
  }
  if (from.schema != state::StoreSchema()) {
    File::Schema& schema = *to.mutable_schema();
    schema.set_kind(static_cast<std::uint32_t>(from.schema.kind));
    schema.set_retention_ms(from.schema.retention_ms);
    schema.set_extra_retention_ms(from.schema.extra_retention_ms);
    schema.set_window_size_ms(from.schema.window_size_ms);
    schema.set_is_aligned(from.schema.is_aligned);
    schema.set_has_strict_retention(from.schema.has_strict_retention);
    schema.set_parameters(from.schema.parameters);
  }
}

Result<RecordedPlan::Store> read_store(const File::Store& from) {
  RecordedPlan::Store to{from.name(),        from.key_serde(),
                         from.value_serde(), from.changelog_topic(),
                         from.key_layout(),  from.value_layout()};
  for (const File::ColumnMember& member : from.column_members()) {
    to.column_members.push_back({member.name(), member.offset()});
  }
  if (from.emit() <= static_cast<std::uint32_t>(RecordedEmit::kRevisedOnUpdate)) {
    to.emit = static_cast<RecordedEmit>(from.emit());
  }
  to.row_lifetime_ms = from.row_lifetime_ms();
  if (!from.has_schema()) {
    return to;
  }
  const File::Schema& schema = from.schema();
  if (schema.kind() > static_cast<std::uint32_t>(state::StoreKind::kKeyValueWithHeaders)) {
    return Error(Errc::kUnsupported,
                 fmt::format("store {} in the recorded plan has the unknown kind {}; use the newer "
                             "version of Weir that wrote it",
                             from.name(), schema.kind()));
  }
  to.schema = {.kind = static_cast<state::StoreKind>(schema.kind()),
               .retention_ms = schema.retention_ms(),
               .extra_retention_ms = schema.extra_retention_ms(),
               .window_size_ms = schema.window_size_ms(),
               .is_aligned = schema.is_aligned(),
               .has_strict_retention = schema.has_strict_retention(),
               .parameters = schema.parameters()};
  return to;
}

void write_lanes(const RecordedPlan::Lanes& from, File::Lanes& to) {
  to.set_name(from.name);
  to.set_sub_topology(from.sub_topology);
  to.set_group(from.group);
  to.set_state_serde(from.state_serde);
  to.set_changelog_topic(from.changelog_topic);
  to.set_dead_letter_topic(from.dead_letter_topic);
  to.set_session_layout(from.session_layout);
  to.set_state_layout(from.state_layout);
}

void write_repartition(const RecordedPlan::Repartition& from, File::Repartition& to) {
  to.set_topic(from.topic);
  to.set_key_layout(from.key_layout);
  to.set_value_layout(from.value_layout);
  to.set_partitions(from.partitions);
  to.set_is_ordered(from.is_ordered);
}

void write_source(const RecordedPlan::SourceTopic& from, File::SourceTopic& to) {
  to.set_name(from.name);
  if (!from.id.is_zero()) {
    to.set_id(std::string(from.id.bytes.begin(), from.id.bytes.end()));
  }
  to.set_partitions(from.partitions);
}

Result<RecordedPlan::SourceTopic> read_source(const File::SourceTopic& from) {
  RecordedPlan::SourceTopic to{from.name(), {}, from.partitions()};
  if (!from.id().empty() && from.id().size() != to.id.bytes.size()) {
    return Error(Errc::kCorrupt,
                 fmt::format("the id of topic {} in the recorded plan has {} bytes instead of 16",
                             from.name(), from.id().size()));
  }
  std::transform(from.id().begin(), from.id().end(), to.id.bytes.begin(),
                 [](char c) { return static_cast<std::uint8_t>(c); });
  return to;
}

void write_output(const std::string& topic, const OutputType& from, File::Output& to) {
  to.set_topic(topic);
  to.set_key_layout(from.key_layout);
  to.set_value_layout(from.value_layout);
  to.set_window_size_ms(from.windows.size_ms);
  to.set_calendar_unit(from.windows.calendar_unit);
  to.set_time_zone(from.windows.time_zone);
  to.set_calendar_offset_ms(from.windows.calendar_offset_ms);
}

OutputTypes read_outputs(const File& file) {
  OutputTypes outputs;
  for (const File::Output& one : file.outputs()) {
    outputs[one.topic()] = {
        one.key_layout(),
        one.value_layout(),
        {one.window_size_ms(), one.calendar_unit(), one.time_zone(), one.calendar_offset_ms()}};
  }
  return outputs;
}

void write_input(const std::string& topic, const InputUse& from, File::Input& to) {
  to.set_topic(topic);
  to.set_is_table(from.is_table);
  to.set_has_payload_time(from.has_payload_time);
  to.mutable_states()->Assign(from.states.begin(), from.states.end());
  to.mutable_outputs()->Assign(from.outputs.begin(), from.outputs.end());
}

std::map<std::string, InputUse> read_inputs(const File& file) {
  std::map<std::string, InputUse> inputs;
  for (const File::Input& one : file.inputs()) {
    inputs[one.topic()] = {one.is_table(),
                           one.has_payload_time(),
                           {one.states().begin(), one.states().end()},
                           {one.outputs().begin(), one.outputs().end()}};
  }
  return inputs;
}

}  // namespace

const RecordedPlan::SourceTopic* RecordedPlan::find_source(const std::string& name) const {
  const auto found = std::find_if(source_topics.begin(), source_topics.end(),
                                  [&](const SourceTopic& topic) { return topic.name == name; });
  return found == source_topics.end() ? nullptr : &*found;
}

const RecordedPlan::Repartition* RecordedPlan::find_repartition(const std::string& topic) const {
  const auto found = std::ranges::find(repartitions, topic, &Repartition::topic);
  return found == repartitions.end() ? nullptr : &*found;
}

std::uint64_t RecordedPlan::generation_of(const std::string& changelog) const {
  const auto found = created_in.find(changelog);
  return found == created_in.end() ? 0 : found->second;
}

std::string layout_or_serde(const std::string& layout, const std::string& serde) {
  if (!layout.empty() || serde.empty()) {
    return layout;
  }
  return serde == "aggregate" || serde == "protobuf" ? serde : named_layout(serde);
}

std::string encode_recorded_plan(const RecordedPlan& plan) {
  File file;
  file.set_format(kFormat);
  file.set_base_format(kBaseFormat);
  file.set_reads_families(plan.reads_families);
  file.set_application_id(plan.application_id);
  for (const RecordedPlan::SubTopology& sub_topology : plan.sub_topologies) {
    write_sub_topology(sub_topology, *file.add_sub_topologies());
  }
  for (const RecordedPlan::Store& store : plan.stores) {
    write_store(store, *file.add_stores());
  }
  for (const RecordedPlan::SourceTopic& topic : plan.source_topics) {
    write_source(topic, *file.add_source_topics());
  }
  for (const RecordedPlan::Lanes& lanes : plan.lanes) {
    write_lanes(lanes, *file.add_lanes());
  }
  for (const RecordedPlan::Repartition& repartition : plan.repartitions) {
    write_repartition(repartition, *file.add_repartitions());
  }
  for (const std::string& topic : plan.obsolete_topics) {
    file.add_obsolete_topics(topic);
  }
  for (const auto& [changelog, layout] : plan.conversions) {
    File::Conversion& conversion = *file.add_conversions();
    conversion.set_changelog_topic(changelog);
    conversion.set_to_layout(layout);
  }
  for (const auto& [changelog, sources] : plan.moves) {
    File::Move& move = *file.add_moves();
    move.set_changelog_topic(changelog);
    move.mutable_to_source_topics()->Assign(sources.begin(), sources.end());
  }
  file.set_generation(plan.generation);
  for (const auto& [changelog, generation] : plan.created_in) {
    File::Creation& creation = *file.add_creations();
    creation.set_changelog_topic(changelog);
    creation.set_generation(generation);
  }
  for (const auto& [changelog, layouts] : plan.earlier_layouts) {
    for (const std::string& layout : layouts) {
      File::EarlierLayout& earlier = *file.add_earlier_layouts();
      earlier.set_changelog_topic(changelog);
      earlier.set_value_layout(layout);
    }
  }
  for (const auto& [topic, type] : plan.outputs) {
    write_output(topic, type, *file.add_outputs());
  }
  for (const auto& [topic, use] : plan.inputs) {
    write_input(topic, use, *file.add_inputs());
  }
  return file.SerializeAsString();
}

Result<RecordedPlan> decode_recorded_plan(ByteView bytes) {
  File file;
  if (bytes.size() > INT32_MAX ||
      !file.ParseFromArray(bytes.data(), static_cast<int>(bytes.size()))) {
    return Error(Errc::kCorrupt, "the recorded plan is damaged");
  }
  if (file.format() < kFirstFormat || file.format() > kFormat) {
    return Error(file.format() > kFormat ? Errc::kUnsupported : Errc::kCorrupt,
                 fmt::format("the recorded plan has format {}; formats up to {} are known",
                             file.format(), kFormat));
  }
  RecordedPlan plan;
  plan.reads_families = file.format() == kFamiliesFormat || file.reads_families();
  plan.has_earlier_format = file.format() < kFormat;
  const std::uint32_t base_format =
      file.format() >= kFamiliesFormat ? file.base_format() : file.format();
  plan.application_id = file.application_id();
  for (const File::SubTopology& sub_topology : file.sub_topologies()) {
    plan.sub_topologies.push_back({strings(sub_topology.source_topics()),
                                   strings(sub_topology.sink_topics()),
                                   strings(sub_topology.stores()), sub_topology.tasks()});
  }
  for (const File::Store& store : file.stores()) {
    WEIR_TRY_ASSIGN(plan.stores.emplace_back(), read_store(store));
  }
  for (const File::SourceTopic& topic : file.source_topics()) {
    WEIR_TRY_ASSIGN(RecordedPlan::SourceTopic source, read_source(topic));
    plan.source_topics.push_back(std::move(source));
  }
  for (const File::Lanes& lanes : file.lanes()) {
    if (lanes.sub_topology() >= plan.sub_topologies.size()) {
      return Error(Errc::kCorrupt,
                   fmt::format("the recorded plan has lanes {} in sub-topology {} of {}",
                               lanes.name(), lanes.sub_topology(), plan.sub_topologies.size()));
    }
    plan.lanes.push_back({lanes.name(), lanes.sub_topology(), lanes.group(), lanes.state_serde(),
                          lanes.changelog_topic(), lanes.dead_letter_topic(),
                          lanes.session_layout(), lanes.state_layout()});
  }
  for (const File::Repartition& one : file.repartitions()) {
    plan.repartitions.push_back({one.topic(), one.key_layout(), one.value_layout(),
                                 one.partitions(), one.is_ordered() && base_format > kFirstFormat});
  }
  plan.obsolete_topics.insert(file.obsolete_topics().begin(), file.obsolete_topics().end());
  for (const File::Conversion& conversion : file.conversions()) {
    plan.conversions[conversion.changelog_topic()] = conversion.to_layout();
  }
  for (const File::Move& move : file.moves()) {
    plan.moves[move.changelog_topic()] = strings(move.to_source_topics());
  }
  plan.generation = file.generation();
  for (const File::Creation& creation : file.creations()) {
    plan.created_in[creation.changelog_topic()] = creation.generation();
  }
  for (const File::EarlierLayout& earlier : file.earlier_layouts()) {
    plan.earlier_layouts[earlier.changelog_topic()].push_back(earlier.value_layout());
  }
  plan.outputs = read_outputs(file);
  plan.inputs = read_inputs(file);
  return plan;
}

}  // namespace weir::internal
