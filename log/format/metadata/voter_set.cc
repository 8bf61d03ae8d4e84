#include "log/format/metadata/voter_set.h"

#include "log/format/metadata/endpoint.h"
#include "log/format/protocol/record_codec.h"
#include "log/format/record/batch_builder.h"
#include "log/format/record/control_record.h"

#include <algorithm>

namespace weir::log {
namespace {

class ControlBatchBuilder {
 public:
  explicit ControlBatchBuilder(Timestamp now) : now_(now) {}

  void add(ControlType type, ByteView value) {
    const std::string key =
        protocol::with_prefix(0, protocol::with_prefix(static_cast<std::int16_t>(type), ""));
    WEIR_ASSERT(builder_.append(RecordRef{ByteView(key), value, now_, {}}));
  }

  void add_voters(const VoterSet& voters) {
    constexpr std::int16_t kKRaftVersion = 1;
    add(ControlType::kKRaftVersion,
        protocol::encode_record(protocol::KRaftVersionRecord{0, kKRaftVersion}, 0));
    protocol::VotersRecord record;
    for (const Voter& voter : voters) {
      record.voters.push_back({voter.key.id,
                               voter.key.directory,
                               {{std::string(kNodeListenerName), voter.host, voter.port}},
                               {0, kKRaftVersion}});
    }
    add(ControlType::kKRaftVoters, protocol::encode_record(record, 0));
  }

  SharedBytes seal() {
    SharedBytes batch = builder_.seal();
    mark_as_control(batch);
    return batch;
  }

 private:
  Timestamp now_;
  BatchBuilder builder_{8U << 20U};
};

}  // namespace

const Voter* find_voter(const VoterSet& voters, NodeId id) {
  const auto found =
      std::ranges::find_if(voters, [id](const Voter& voter) { return voter.key.id == id; });
  return found == voters.end() ? nullptr : &*found;
}

bool has_voter(const VoterSet& voters, const VoterKey& key) {
  const Voter* voter = find_voter(voters, key.id);
  return voter != nullptr && voter->key == key;
}

SharedBytes build_voters_batch(const VoterSet& voters, Timestamp now) {
  ControlBatchBuilder batch(now);
  batch.add_voters(voters);
  return batch.seal();
}

SharedBytes build_leader_change_batch(NodeId leader, const VoterSet& voters,
                                      const NodeIds& granting, bool pins_voters, Timestamp now) {
  protocol::LeaderChangeMessage change{.leader_id = leader};
  for (const Voter& voter : voters) {
    change.voters.push_back({.voter_id = voter.key.id});
  }
  for (const NodeId id : granting) {
    change.granting_voters.push_back({.voter_id = id});
  }
  ControlBatchBuilder batch(now);
  batch.add(ControlType::kLeaderChange, protocol::encode_record(change, 0));
  if (pins_voters) {
    batch.add_voters(voters);
  }
  return batch.seal();
}

Status read_voters_record(const RecordView& record, VoterSet& voters) {
  WEIR_TRY_ASSIGN(const ControlRecord control, parse_control_record(record));
  if (control.type != ControlType::kKRaftVoters) {
    return {};
  }
  const auto read =
      protocol::decode_record<protocol::VotersRecord>(record.value.view_or_empty(), 0);
  if (!read || read->voters.empty()) {
    return Error(Errc::kCorrupt, "a KRAFT_VOTERS record is too short or lists no voter");
  }
  voters.clear();
  for (const auto& voter : read->voters) {
    const auto endpoint =
        voter.endpoints.empty() ? protocol::VotersRecord::VoterEndpoint() : voter.endpoints.front();
    voters.push_back({{voter.voter_id, voter.voter_directory_id}, endpoint.host, endpoint.port});
  }
  std::ranges::sort(voters, {}, &Voter::key);
  return {};
}

}  // namespace weir::log
