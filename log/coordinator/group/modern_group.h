#pragma once

#include "log/coordinator/group/modern_group_messages.h"

#include <map>
#include <optional>
#include <string>
#include <tuple>
#include <utility>
#include <variant>
#include <vector>

namespace weir::log {

// The entries of a group. Each is one record in `__consumer_offsets`. Those of members have the
// member id as their key, a ResolvedRegex has the expression, and the others have an empty key.

struct GroupEpoch {
  std::int32_t epoch = 1;
  std::int64_t metadata_hash = 0;  // of the partitions that can be assigned
  friend bool operator==(const GroupEpoch&, const GroupEpoch&) = default;
};

// The group epoch for which the target assignment was computed, and when.
struct TargetEpoch {
  std::int32_t epoch = 1;
  Timestamp timestamp = 0;
  friend bool operator==(const TargetEpoch&, const TargetEpoch&) = default;
};

struct MemberMetadata {
  std::optional<std::string> instance_id = {};
  std::optional<std::string> rack = {};
  std::string client_id = {};
  std::string client_host = {};
  TopicNames topics = {};
  std::string regex = {};  // empty: none
  std::int32_t rebalance_timeout_ms = -1;
  std::optional<std::string> assignor = {};
  // Only a member that uses the classic protocol has these.
  std::int32_t session_timeout_ms = 0;
  std::vector<GroupProtocol> protocols = {};

  bool is_classic() const { return !protocols.empty(); }
  // Null if the member does not support the protocol.
  const GroupProtocol* protocol(const std::string& name) const;
  friend bool operator==(const MemberMetadata&, const MemberMetadata&) = default;
};

struct MemberTarget {
  PartitionSet partitions = {};
  friend bool operator==(const MemberTarget&, const MemberTarget&) = default;
};

// The values are Kafka's.
enum class MemberState : std::int8_t {
  kStable = 0,
  kRevoking = 1,  // it has to give up partitions before it gets the target's epoch
  kWaiting = 2,   // other members still hold partitions of its target
};

// The member epoch at which each partition was assigned.
using PartitionEpochs = std::map<TopicIdPartition, std::int32_t>;
PartitionSet partitions_of(const PartitionEpochs& epochs);

struct MemberAssignment {
  std::int32_t epoch = kJoinEpoch;
  std::int32_t previous_epoch = -1;
  MemberState state = MemberState::kStable;
  PartitionEpochs assigned = {};
  PartitionEpochs revoking = {};
  friend bool operator==(const MemberAssignment&, const MemberAssignment&) = default;
};

struct ResolvedRegex {
  TopicNames topics = {};
  Timestamp timestamp = 0;
  friend bool operator==(const ResolvedRegex&, const ResolvedRegex&) = default;
};

// Which partitions of a share group have state in `__share_group_state`.
struct ShareTopics {
  struct Topic {
    std::string name = {};
    std::set<std::int32_t> partitions = {};
    friend bool operator==(const Topic&, const Topic&) = default;
  };
  std::map<Uuid, Topic> initializing = {};
  std::map<Uuid, Topic> initialized = {};
  std::map<Uuid, std::string> deleting = {};
  friend bool operator==(const ShareTopics&, const ShareTopics&) = default;
};

struct GroupChange {
  std::string key = {};
  std::variant<GroupEpoch, TargetEpoch, MemberMetadata, MemberTarget, MemberAssignment,
               ResolvedRegex, ShareTopics>
      entry = {};
  bool is_tombstone = false;  // only the type of `entry` matters
};

// The state of one consumer or share group. It is the latest entry for each key and nothing else, so
// entries can be applied in any order. It makes no decisions.
// Threading: confined to its owner.
class ModernGroup {
 public:
  template <class Entry>
  using Table = std::map<std::string, Entry>;

  ModernGroup(std::string id, GroupType type) : id_(std::move(id)), type_(type) {}

  // Returns the change that undoes it.
  GroupChange apply(GroupChange change);

  const std::string& id() const { return id_; }
  GroupType type() const { return type_; }
  template <class Entry>
  const Table<Entry>& all() const {
    return std::get<Table<Entry>>(tables_);
  }
  template <class Entry>
  const Entry* find(const std::string& key) const {
    const auto found = all<Entry>().find(key);
    return found == all<Entry>().end() ? nullptr : &found->second;
  }
  // A default entry if there is none.
  template <class Entry>
  const Entry& get(const std::string& key = {}) const {
    static const Entry absent;
    const Entry* found = find<Entry>(key);
    return found != nullptr ? *found : absent;
  }
  const Table<MemberMetadata>& members() const { return all<MemberMetadata>(); }
  std::int32_t epoch() const { return get<GroupEpoch>().epoch; }

  bool has_entries() const;
  GroupState state() const;
  // Null if no member has this instance id.
  const std::string* static_member(const std::string& instance_id) const;
  // kNone, kUnknownMemberId or kFencedInstanceId.
  GroupError check_member(const std::string& member_id,
                          const std::optional<std::string>& instance_id) const;
  // Whether a member has the partition assigned or is revoking it. Consumer groups only.
  bool is_held(const TopicIdPartition& partition) const { return holders_.contains(partition); }
  bool uses_regex(const std::string& regex) const { return regex_users_.contains(regex); }
  bool has_unresolved_regex() const;
  // Whether every member that uses the classic protocol supports this one.
  bool all_support(const std::string& protocol) const;
  // These include the topics that regular expressions have matched.
  bool subscribes_to(const std::string& topic) const;
  TopicNames subscribed_topics() const;
  TopicNames topics_of(const MemberMetadata& member) const;

  // The fields below are not stored.

  struct RegexCheck {
    std::uint64_t metadata_generation = 0;
    MonotonicTime time = {};
  };
  struct RunningWork {
    std::uint64_t number = 0;
    MonotonicTime deadline = {};
  };
  Timestamp epoch_changed_at = kNoTimestamp;
  // The metadata generation that the hash is valid for. apply() resets it when necessary.
  std::optional<std::uint64_t> hashed_generation;
  std::map<std::string, RegexCheck> regex_checks;  // at most one for each expression in use
  std::optional<RunningWork> share_work;

 private:
  // `sign` is 1 for an entry that is added, and -1 for one that is removed.
  void index(const std::string& member_id, const MemberMetadata& member, int sign);
  void index(const std::string& member_id, const MemberAssignment& assignment, int sign);

  std::string id_;
  GroupType type_;
  std::tuple<Table<GroupEpoch>, Table<TargetEpoch>, Table<MemberMetadata>, Table<MemberTarget>,
             Table<MemberAssignment>, Table<ResolvedRegex>, Table<ShareTopics>>
      tables_;
  std::map<std::string, std::string> instances_;  // instance id to member id
  // Counts, since two members can hold one partition while a compacted log is loaded.
  std::map<TopicIdPartition, int> holders_;
  std::map<std::string, int> topic_users_;
  std::map<std::string, int> regex_users_;
};

}  // namespace weir::log
