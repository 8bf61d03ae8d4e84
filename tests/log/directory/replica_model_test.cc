#include "tests/log/directory/replica_on_disk.h"
#include "tests/support/size_of_run.h"

#include <weir/runtime/rng.h>

#include <map>
#include <set>

namespace weir::log::test {
namespace {

// What a replica should hold.
struct ModelLog {
  std::vector<std::string> batches;  // since the last restart, also the deleted ones
  Offset start;
  Offset end;
  Offset durable;

  std::vector<std::string> between(Offset from, Offset to) const {
    std::vector<std::string> found;
    for (const std::string& batch : batches) {
      if (const Offset next = header_of_batch(batch).next_offset(); from < next && next <= to) {
        found.push_back(batch);
      }
    }
    return found;
  }
  void cut(Offset offset) {
    batches = between(Offset(0), offset);
    end = offset;
    durable = std::min(durable, end);
  }
};

struct ModelTransactions {
  explicit ModelTransactions(const std::vector<std::string>& batches) {
    for (const std::string& batch : batches) {
      const BatchHeader header = header_of_batch(batch);
      if (header.is_control()) {
        ends[open.at(header.producer_id)] = header.base_offset;
        if (read_end_transaction_marker(header, batch).value()->type == ControlType::kAbort) {
          aborts.insert(header.base_offset);
        }
        open.erase(header.producer_id);
      } else if (header.is_transactional()) {
        sequences[header.producer_id] = header.base_sequence + header.last_offset_delta;
        if (open.emplace(header.producer_id, header.base_offset).second) {
          ends[header.base_offset] = kOffsetMax;
        }
      }
    }
  }

  std::map<ProducerId, Offset> open;
  std::map<Offset, Offset> ends;  // the marker of each transaction, by its first offset
  std::set<Offset> aborts;
  std::map<ProducerId, std::int32_t> sequences;
};

class ReplicaModel {
 public:
  explicit ReplicaModel(std::uint64_t seed)
      : rng_(seed),
        replica_(
            {{"segment.bytes", "1024"}, {"weir.durability", seed % 4 == 0 ? "memory" : "fsync"}},
            seed),
        is_memory_(seed % 4 == 0) {
    if (seed % 3 != 0) {  // from the first restart on, the larger runs are synced in their segments
      replica_.directory.wal.run_bytes_min = seed % 3 == 1 ? 1 : 300;
    }
  }

  void run(int steps) {
    for (int i = 0; i < steps && !::testing::Test::HasFailure(); ++i) {
      const bool crashes = below(5) == 0;
      disk().hold_submits(below(3) > 0);
      if (crashes) {
        disk().cut_power_at(static_cast<std::uint64_t>(below(below(2) == 0 ? 8 : 70)));
      }
      before_ = model_;
      const std::int64_t choice = below(20);
      SCOPED_TRACE(fmt::format("step {}, operation {}, crash {}", i, choice, crashes));
      const Status done = step(choice);
      EXPECT_TRUE(crashes || done.ok()) << done.error().to_string();
      if (done.ok()) {
        model_.durable = is_memory_ ? replica_.log->recovery_point() : replica_.log->durable_end();
        before_ = model_;
      }
      if (crashes) {
        recover();
      } else if (below(25) == 0) {
        reopen();
      }
      compare();
    }
  }

 private:
  weir::testing::MemoryFileSystem& disk() { return replica_.directory.disk; }
  std::int64_t below(std::int64_t bound) {
    return static_cast<std::int64_t>(rng_.next() % static_cast<std::uint64_t>(bound));
  }

  Status step(std::int64_t choice) {
    if (choice < 8) {
      return replicate();
    }
    if (choice < 10) {
      return lead();
    }
    if (choice < 13) {
      return truncate();
    }
    if (choice < 14) {
      return restart();
    }
    if (choice < 16) {
      return replica_.directory.log->checkpoint();
    }
    replica_.complete_writes();
    replica_.log->advance_high_watermark(boundary());
    if (choice < 19) {
      return {};
    }
    // Retention stays below the last stable offset, and flushes first.
    const Offset start = replica_.log->offsets().last_stable;
    WEIR_TRY(replica_.log->flush());
    model_.start = start;
    return replica_.store().advance_log_start(*replica_.log, start);
  }

  // The log start, or the end of a batch.
  Offset boundary() {
    const std::vector<std::string> batches = model_.between(model_.start, model_.end);
    const std::int64_t back = below(6);
    const std::int64_t index = std::ssize(batches) - 1 - back;
    return index < 0 ? model_.start
                     : header_of_batch(batches[static_cast<std::size_t>(index)]).next_offset();
  }

  SharedBytes next_batch() {
    const ModelTransactions state(model_.batches);
    const ProducerId id(below(4));
    const int records = static_cast<int>(1 + below(3));
    if (id == ProducerId(0)) {
      return make_batch(records, 80, kStart, static_cast<char>('a' + below(26)));
    }
    if (state.open.contains(id) && below(2) == 0) {
      return marker(below(2) == 0 ? ControlType::kAbort : ControlType::kCommit, id.value(), 0);
    }
    const std::int32_t sequence = state.sequences.contains(id) ? state.sequences.at(id) + 1 : 0;
    return producer_batch({id.value(), 0, sequence, true}, records);
  }

  void add(SharedBytes batch, std::int64_t gap) {
    model_.batches.push_back(stamped(std::move(batch), model_.end.value() + gap, epoch_));
    model_.end = header_of_batch(model_.batches.back()).next_offset();
  }

  Status replicate() {
    const Offset from = model_.end;
    for (std::int64_t count = 1 + below(6); count > 0; --count) {
      epoch_ += below(8) == 0 ? 1 : 0;
      add(next_batch(), below(8) == 0 ? 3 : 0);
    }
    return replica_.replicate(model_.between(from, model_.end));
  }

  Status lead() {
    AppendOptions options;
    options.leader_epoch = LeaderEpoch(++epoch_);
    WEIR_TRY(replica_.log->set_leader_epoch(options.leader_epoch));
    Status appended;
    if (below(2) == 0) {
      add(make_batch(2, 60), 0);
      appended = replica_.log->append(make_batch(2, 60), options).status();
    }
    replica_.log->resign();
    ++epoch_;
    WEIR_TRY(std::move(appended));
    return replica_.store().truncate_to(*replica_.log, model_.end);
  }

  Status truncate() {
    ++epoch_;
    model_.cut(boundary());
    return replica_.store().truncate_to(*replica_.log, model_.end);
  }

  Status restart() {
    ++epoch_;
    const Offset start(below(model_.end.value() + 20));
    model_ = {{}, start, start, start};
    return replica_.store().restart_at(*replica_.log, start);
  }

  bool may_remain_of(const ModelLog& log, const std::vector<std::string>& found) const {
    const PartitionOffsets at = replica_.log->offsets();
    return at.log_start <= log.start && log.durable <= at.log_end && at.log_end <= log.end &&
           found == log.between(at.log_start, at.log_end) &&
           (at.log_start == log.start || !log.between(Offset(0), log.start).empty() ||
            at.log_start < at.log_end);
  }

  void recover() {
    replica_.crash(below(3) > 0);
    if (below(3) == 0) {  // and again during recovery
      disk().cut_power_at(static_cast<std::uint64_t>(below(30)));
      replica_.try_open().ignore("the power may be off");
      replica_.crash(below(2) == 0);
    }
    replica_.open();
    EXPECT_TRUE(replica_.directory.recovered_without_damage());
    const std::vector<std::string> found = replica_.batches();
    const PartitionOffsets at = replica_.log->offsets();
    if (!may_remain_of(model_, found)) {
      EXPECT_TRUE(may_remain_of(before_, found))
          << "found " << at.log_start.value() << " to " << at.log_end.value() << ", expected "
          << model_.start.value() << " to " << model_.durable.value() << ".." << model_.end.value();
      model_ = before_;
    }
    model_.cut(at.log_end);
    model_.start = at.log_start;
    model_.durable = is_memory_ ? replica_.log->recovery_point() : at.log_end;
  }

  void reopen() {
    const PartitionOffsets at = replica_.log->offsets();
    replica_.close();
    if (path_exists(disk(), kFolderOfLines)) {
      EXPECT_EQ(replica_.verify(at), std::vector<std::string>());
    }
    replica_.open();
    EXPECT_EQ(replica_.log->offsets().high_watermark, at.high_watermark);
  }

  void compare() {
    const PartitionOffsets at = replica_.log->offsets();
    ASSERT_EQ(at.log_start, model_.start);
    ASSERT_EQ(at.log_end, model_.end);
    EXPECT_LE(replica_.log->durable_end(), at.log_end);
    EXPECT_LE(at.high_watermark, at.log_end);
    const std::vector<std::string> expected = model_.between(model_.start, model_.end);
    ASSERT_TRUE(replica_.batches() == expected);
    EXPECT_EQ(replica_.damaged(), Ranges());
    for (const std::string& batch : expected) {
      const BatchHeader header = header_of_batch(batch);
      const std::optional<ReplicaLog::EpochEnd> end =
          replica_.log->find_epoch_end(header.leader_epoch);
      ASSERT_TRUE(end.has_value());
      EXPECT_EQ(end->epoch, header.leader_epoch);
      EXPECT_GE(end->end, header.next_offset());
      const std::optional<ReplicaLog::EpochEnd> previous =
          replica_.log->find_epoch_end(LeaderEpoch(header.leader_epoch.value() - 1));
      EXPECT_LE(previous->end, std::max(header.base_offset, at.log_start));
    }
    compare_transactions(at);
  }

  void compare_transactions(const PartitionOffsets& at) {
    const ModelTransactions expected(model_.batches);
    Offset stable = at.high_watermark;
    for (const auto& [first, last] : expected.ends) {
      stable = last >= at.high_watermark ? std::min(stable, first) : stable;
    }
    EXPECT_EQ(at.last_stable, std::max(stable, at.log_start));
    const ProducerState producers = replica_.log->producers();
    EXPECT_EQ(producers.size(), expected.sequences.size());
    for (const auto& [id, sequence] : expected.sequences) {
      ASSERT_NE(producers.find(id), nullptr);
      EXPECT_EQ(producers.find(id)->last_sequence(), sequence);
      EXPECT_EQ(producers.find(id)->in_transaction(), expected.open.contains(id));
    }
    std::set<Offset> aborts;
    for (const std::shared_ptr<Segment>& segment : replica_.log->segments()) {
      const AbortedTransactions entries = segment->aborted_transactions().value();
      for (const AbortedTransaction& entry : entries) {
        aborts.insert(entry.last_offset);
      }
    }
    EXPECT_TRUE(std::equal(aborts.lower_bound(at.log_start), aborts.end(),
                           expected.aborts.lower_bound(at.log_start), expected.aborts.end()));
  }

  Rng rng_;
  ReplicaOnDisk replica_;
  const bool is_memory_;
  ModelLog model_;
  ModelLog before_;  // before the operation that the crash interrupted
  std::int32_t epoch_ = 1;
};

TEST(ReplicaModel, SurvivesCrashesAtAnyOperation) {
  const std::uint64_t usual = weir::testing::is_sanitized() ? 4 : 16;
  const std::uint64_t first = weir::testing::given_seed().value_or(1);
  const std::uint64_t end = first + (weir::testing::is_full_run() ? 2000 : usual);
  for (std::uint64_t seed = first; seed < end && !HasFailure(); ++seed) {
    SCOPED_TRACE(fmt::format("seed {}", seed));
    ReplicaModel(seed).run(80);
  }
}

// With this seed, a power cut leaves the recovery point of a restart below the first segment.
TEST(ReplicaModel, AnInterruptedRestartKeepsTheProducers) {
  ReplicaModel(890).run(80);
}

}  // namespace
}  // namespace weir::log::test
