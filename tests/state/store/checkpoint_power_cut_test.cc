#include "tests/state/store/changelog_sink.h"

#include <weir/runtime/testing/manual_clock.h>
#include <weir/runtime/testing/memory_file_system.h>
#include <weir/state/key_value_store.h>

#include <gtest/gtest.h>

#include <cstdlib>
#include <map>

namespace weir::state::testing::checkpoint_power_cut_test {
namespace {

using weir::testing::MemoryFileSystem;

// A machine whose power can go, and a changelog on another one that survives.
class Machine {
 public:
  Machine(StoreMode mode, std::uint64_t seed)
      : mode_(mode),
        files_(MemoryFileSystem::Options{.seed = seed, .capacity_bytes = 100'000'000}) {}

  MemoryFileSystem& files() { return files_; }
  const std::optional<StorePosition>& acknowledged() const { return acknowledged_; }
  const ChangelogSink& sink() const { return sink_; }

  // Some commits with a checkpoint each; stops at the first failure.
  Status run() {
    WEIR_TRY(open());
    for (int commit = 0; commit < kCommits; ++commit) {
      for (int i = 0; i < 40; ++i) {
        const std::string key = "key-" + std::to_string((commit * 17 + i * 3) % 100);
        const std::string value(static_cast<std::size_t>(1 + i % 30), 'v');
        WEIR_TRY(store_->put(key, i % 9 == 0 ? NullableBytes() : NullableBytes(ByteView(value)),
                             commit));
      }
      WEIR_TRY(store_->write_changelog(sink_, 0, PartitionId(0)));
      WEIR_TRY(store_->promote(position_at(sink_.log.size())));
      WEIR_TRY(store_->begin_checkpoint());
      WEIR_TRY(store_->wait_checkpoint());
      acknowledged_ = position_at(sink_.log.size());
    }
    close();
    return {};
  }

  void close() {
    store_.reset();
    checkpoints_.reset();
    database_.reset();
  }

  Status open() {
    WEIR_TRY_ASSIGN(database_, open_rocksdb_checkpoints(files_, "data/state", {}));
    WEIR_TRY_ASSIGN(checkpoints_, database_->open_store("counts-0"));
    WEIR_TRY_ASSIGN(store_, KeyValueStore::open({.name = "counts", .mode = mode_},
                                                checkpoints_.get(), nullptr, clock_));
    return {};
  }

  // After the power is back: the checkpoint is whole, not older than acknowledged, and with the
  // tail of the changelog it gives everything.
  void check_recovered() {
    const Status opened = open();
    ASSERT_TRUE(opened.ok()) << opened.error().to_string();
    const std::optional<StorePosition> position = store_->checkpoint_position().value();
    std::size_t at = 0;
    if (position.has_value()) {
      at = static_cast<std::size_t>(position->next_offset.value());
    }
    if (acknowledged_.has_value()) {
      ASSERT_TRUE(position.has_value());
      ASSERT_GE(position->next_offset, acknowledged_->next_offset);
    }
    ASSERT_LE(at, sink_.log.size());
    ChangelogSink below;
    below.log.assign(sink_.log.begin(), sink_.log.begin() + static_cast<std::ptrdiff_t>(at));
    ASSERT_EQ(contents(), below.fold()) << "checkpoint at " << at;
    const std::vector<RecordView> tail = sink_.views(at, sink_.log.size());
    ASSERT_TRUE(store_->restore(tail, position_at(sink_.log.size())).ok());
    ASSERT_EQ(contents(), sink_.fold());
    ASSERT_TRUE(store_->begin_checkpoint().ok());
    ASSERT_TRUE(store_->wait_checkpoint().ok());
    close();
  }

 private:
  static constexpr int kCommits = 7;  // past the first compaction on a short disk

  ChangelogSink::State contents() {
    ChangelogSink::State rows;
    auto all = store_->scan("", std::nullopt, ReadView::kCommitted).value();
    for (; all->valid(); all->next()) {
      rows[std::string(all->key())] = {std::string(all->value()), all->timestamp()};
    }
    EXPECT_TRUE(all->status().ok());
    return rows;
  }

  StoreMode mode_;
  weir::testing::ManualClock clock_;
  MemoryFileSystem files_;
  ChangelogSink sink_;
  std::unique_ptr<CheckpointDatabase> database_;
  std::unique_ptr<CheckpointStore> checkpoints_;
  std::unique_ptr<KeyValueStore> store_;
  std::optional<StorePosition> acknowledged_;
};

class CheckpointPowerCut : public ::testing::TestWithParam<StoreMode> {};

TEST_P(CheckpointPowerCut, LosesNoAcknowledgedCheckpointWhereverThePowerGoes) {
  Machine rehearsal(GetParam(), 1);
  ASSERT_TRUE(rehearsal.run().ok());
  const std::uint64_t operations = rehearsal.files().operations();
  ASSERT_GT(operations, 60U);

  // RocksDB sleeps a second after a failed flush, so a direct store is cut at every fourth.
  const std::uint64_t step = GetParam() == StoreMode::kHot ? 1 : 4;
  std::uint64_t cut = 0;
  for (std::uint64_t at = 0; at < operations && !HasFailure(); at += step) {
    SCOPED_TRACE("power cut at operation and seed " + std::to_string(at));
    Machine machine(GetParam(), at);
    machine.files().cut_power_at(at);
    if (machine.run().ok()) {
      continue;  // RocksDB's threads needed fewer operations than in the rehearsal
    }
    ++cut;
    machine.close();
    machine.files().power_cut();
    machine.check_recovered();
  }
  EXPECT_GT(cut, 40 / step);
}

INSTANTIATE_TEST_SUITE_P(Modes, CheckpointPowerCut,
                         ::testing::Values(StoreMode::kHot, StoreMode::kDirect),
                         [](const auto& instance) {
                           return instance.param == StoreMode::kHot ? "Hot" : "Direct";
                         });

}  // namespace
}  // namespace weir::state::testing::checkpoint_power_cut_test
