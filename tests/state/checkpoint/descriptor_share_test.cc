#include "state/spill/spill_file.h"
#include "tests/state/store/changelog_sink.h"

#include <weir/runtime/testing/memory_file_system.h>
#include <weir/state/checkpoint_store.h>
#include <weir/state/key_value_store.h>

#include <gtest/gtest.h>

#include <deque>
#include <string>
#include <sys/resource.h>
#include <utility>

namespace weir::state::descriptor_share_test {
namespace {

// The files are in memory, but count as if they had descriptors.
class DescriptorShareTest : public ::testing::Test {
 protected:
  static constexpr int kLimit = 64;

  void SetUp() override {
    ASSERT_EQ(::getrlimit(RLIMIT_NOFILE, &limit_), 0);
    const rlimit lowered{.rlim_cur = kLimit, .rlim_max = limit_.rlim_max};
    ASSERT_EQ(::setrlimit(RLIMIT_NOFILE, &lowered), 0);
  }
  void TearDown() override { EXPECT_EQ(::setrlimit(RLIMIT_NOFILE, &limit_), 0); }

  // Each of these stores has a sorted file, which is more than the eighth of the limit.
  static constexpr int kStores = kLimit / 4;

  static void write_all(CheckpointDatabase& database, const std::string& prefix, std::size_t at) {
    for (int i = 0; i < kStores; ++i) {
      const std::string value = prefix + std::to_string(i);
      bool is_given = false;
      const auto next = [&](StoreChange& change) {
        change = {.key = "key", .value = ByteView(value)};
        return !std::exchange(is_given, true);
      };
      const auto store = database.open_store("counts-" + std::to_string(i)).value();
      ASSERT_TRUE(store->clear().ok());  // removes its earlier file
      ASSERT_TRUE(store->ingest(next, testing::position_at(at)).ok());
    }
  }

  static void expect_all(CheckpointDatabase& database, const std::string& prefix) {
    for (int i = 0; i < kStores; ++i) {
      EXPECT_EQ(database.open_store("counts-" + std::to_string(i)).value()->get("key").value(),
                prefix + std::to_string(i));
    }
  }

  rlimit limit_{};
  weir::testing::MemoryFileSystem files_;
};

TEST_F(DescriptorShareTest, AReaderWithoutDescriptorsKeepsFilesThatTheOwnerRemoves) {
  const auto owner = open_rocksdb_checkpoints(files_, "state", {}).value();
  write_all(*owner, "old", 1);
  const auto reader = open_rocksdb_checkpoints(files_, "state", {.read_only = true}).value();

  write_all(*owner, "new", 2);

  expect_all(*reader, "old");
  expect_all(*owner, "new");
}

TEST_F(DescriptorShareTest, SpillFilesTakeASixteenthOfTheLimitAndGiveItBack) {
  ASSERT_TRUE(files_.create_directories("state").ok());
  std::deque<SpillFile> spills;
  const auto add_spill = [&] {
    SpillFile& spill = spills.emplace_back(ScratchPlace{&files_, "state/spill"});
    spill.set_bytes_max(1U << 20U);
    spill.put("key", KeyValueStore::hash("key"), ByteView("value"));
    return spill.get("key", KeyValueStore::hash("key")).to_owned();
  };
  for (int i = 0; i < kLimit / 16; ++i) {
    EXPECT_EQ(add_spill(), "value");
  }
  EXPECT_EQ(add_spill(), std::nullopt);
  EXPECT_TRUE(spills.back().is_full());

  spills.pop_front();
  EXPECT_EQ(add_spill(), "value");
}

}  // namespace
}  // namespace weir::state::descriptor_share_test
