#pragma once

#include <weir/operators/input_use.h>
#include <weir/operators/internal/column_list.h>
#include <weir/operators/internal/output_types.h>
#include <weir/runtime/bytes.h>
#include <weir/runtime/result.h>
#include <weir/runtime/types.h>
#include <weir/state/store_schema.h>

#include <cstdint>
#include <map>
#include <set>
#include <string>
#include <vector>

namespace weir::internal {

// When the windows of a store pass on their results.
enum class RecordedEmit : std::uint8_t {
  kUnknown,  // not a windowed aggregation, or a plan of version 0.6 or earlier
  kOnClose,
  kOnUpdate,
  kRevisedOnUpdate,  // only a later update corrects what an earlier one has caused downstream
};

// What an application records about itself, for tools and for the comparison at its next start
// (docs/internals/formats/recorded_plan.md). Layouts are empty in plans of version 0.1.
struct RecordedPlan {
  struct SubTopology {
    std::vector<std::string> source_topics;
    std::vector<std::string> sink_topics;
    std::vector<std::string> stores;
    std::int32_t tasks = 0;
    friend bool operator==(const SubTopology&, const SubTopology&) = default;
  };
  struct Store {
    std::string name;
    std::string key_serde;
    std::string value_serde;
    std::string changelog_topic;
    std::string key_layout = {};
    std::string value_layout = {};
    state::StoreSchema schema = {};
    std::vector<ColumnMember> column_members = {};  // empty in plans up to version 0.5
    RecordedEmit emit = RecordedEmit::kUnknown;
    std::int64_t row_lifetime_ms = 0;  // see row_lifetime_ms(); only for tools
    friend bool operator==(const Store&, const Store&) = default;
  };
  struct SourceTopic {
    std::string name;
    Uuid id;
    std::int32_t partitions = 0;  // its families: the topic may have a multiple of this
    friend bool operator==(const SourceTopic&, const SourceTopic&) = default;
  };
  struct Lanes {
    std::string name;
    std::uint32_t sub_topology = 0;
    std::string group;
    std::string state_serde;  // empty: no state, and no changelog
    std::string changelog_topic;
    std::string dead_letter_topic;
    std::string session_layout = {};
    std::string state_layout = {};
    friend bool operator==(const Lanes&, const Lanes&) = default;
  };
  struct Repartition {
    std::string topic;
    std::string key_layout;
    std::string value_layout;
    std::int32_t partitions = 0;  // 0: not known yet
    bool is_ordered = false;
    friend bool operator==(const Repartition&, const Repartition&) = default;
  };
  std::string application_id;
  std::vector<SubTopology> sub_topologies;
  std::vector<Store> stores;
  std::vector<SourceTopic> source_topics;
  std::vector<Lanes> lanes;
  std::vector<Repartition> repartitions;
  // Grows whenever state is created or starts anew, also across resets.
  std::uint64_t generation = 0;
  std::map<std::string, std::uint64_t> created_in;  // the generation by changelog; absent: 0
  // Only during a migration:
  std::set<std::string> obsolete_topics;                  // to be deleted
  std::map<std::string, std::string> conversions;         // target layout by changelog
  std::map<std::string, std::vector<std::string>> moves;  // target source topics by changelog
  // By changelog, oldest first: the layouts with Avro that some of its values may still have.
  std::map<std::string, std::vector<std::string>> earlier_layouts = {};
  bool reads_families = false;  // a task reads several partitions of an input
  // It was read in a format that version 0.6 accepts. Plans are never written in one.
  bool has_earlier_format = false;
  // Only for tools; a change needs no migration. Empty in plans up to version 0.4.
  OutputTypes outputs = {};
  std::map<std::string, InputUse> inputs = {};  // likewise; empty in plans up to version 0.5

  friend bool operator==(const RecordedPlan&, const RecordedPlan&) = default;
  std::uint64_t generation_of(const std::string& changelog) const;
  const SourceTopic* find_source(const std::string& name) const;
  const Repartition* find_repartition(const std::string& topic) const;
};

inline constexpr const char* kRecordedPlanFile = "plan.binpb";

// The layout, or its closest equivalent in a plan of version 0.1.
std::string layout_or_serde(const std::string& layout, const std::string& serde);

std::string encode_recorded_plan(const RecordedPlan& plan);
// Errors: kCorrupt, kUnsupported (a newer format).
Result<RecordedPlan> decode_recorded_plan(ByteView bytes);

}  // namespace weir::internal
