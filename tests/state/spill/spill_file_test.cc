#include "state/spill/spill_file.h"

#include "tests/support/size_of_run.h"

#include <weir/runtime/rng.h>
#include <weir/runtime/testing/memory_file_system.h>
#include <weir/state/key_value_store.h>

#include <gtest/gtest.h>

#include <algorithm>
#include <map>
#include <optional>
#include <string>

namespace weir::state::spill_file_test {
namespace {

class SpillFileTest : public ::testing::Test {
 protected:
  SpillFileTest() {
    EXPECT_TRUE(files_.create_directories("state").ok());
    spill_.set_bytes_max(1U << 20U);
  }

  void put(const std::string& key, const std::string& value) {
    spill_.put(key, KeyValueStore::hash(key), ByteView(value));
  }
  std::optional<std::string> get(const std::string& key) {
    return spill_.get(key, KeyValueStore::hash(key)).to_owned();
  }
  // Returns how many of the keys below `count` are present.
  int present(int count) {
    int found = 0;
    for (int i = 0; i < count; ++i) {
      const std::optional<std::string> value = get(std::to_string(i));
      EXPECT_EQ(value.value_or(value_of(i)), value_of(i));
      found += value.has_value() ? 1 : 0;
    }
    return found;
  }
  void fill(int count) {
    for (int i = 0; i < count; ++i) {
      put(std::to_string(i), value_of(i));
    }
  }
  static std::string value_of(int i) { return std::string(100, 'v') + std::to_string(i); }

  weir::testing::MemoryFileSystem files_;
  SpillFile spill_{{&files_, "state/spill"}};
};

TEST_F(SpillFileTest, KeepsNearlyAllRowsInAFileWithoutAName) {
  fill(10'000);
  EXPECT_GT(present(10'000), 9'800);
  EXPECT_EQ(get("absent"), std::nullopt);
  EXPECT_TRUE(files_.list("state").value().empty());
  EXPECT_LT(spill_.bytes(), 200'000U);
}

TEST_F(SpillFileTest, LosesRowsInsteadOfExceedingItsMemory) {
  fill(10'000);
  spill_.set_bytes_max(16'000);
  fill(10'000);
  EXPECT_LT(spill_.bytes(), 17'000U);
  EXPECT_GT(present(10'000), 1'500);
}

TEST_F(SpillFileTest, TellsApartKeysWithTheSameHash) {
  spill_.put("a", 7, ByteView("1"));
  EXPECT_TRUE(spill_.get("b", 7).is_null());
  spill_.put("b", 7, ByteView("2"));
  EXPECT_TRUE(spill_.get("a", 7).is_null());
  EXPECT_EQ(spill_.get("b", 7).view(), "2");
}

TEST_F(SpillFileTest, ForgetsTheOldValueOfARowThatIsTooLarge) {
  put("a", "small");
  put("a", std::string(70'000, 'x'));
  EXPECT_EQ(get("a"), std::nullopt);
}

// 10,000 rows have 1.1 MB of keys and values.
TEST_F(SpillFileTest, KeepsItsRowsInLittleMoreThanTheirSizeAndShrinks) {
  constexpr std::uint64_t kDiskBytes = 100'000'000;
  files_.set_capacity(kDiskBytes);
  const auto used = [&] { return kDiskBytes - files_.disk_space("state")->available_bytes; };
  fill(10'000);
  Rng rng(weir::testing::given_seed().value_or(1));
  for (int step = 0; step < 20'000; ++step) {
    const auto row = static_cast<int>(rng.below(10'000));
    put(std::to_string(row), value_of(row));
    ASSERT_LT(used(), 1'450'000U) << step;
  }
  EXPECT_GT(present(10'000), 9'800);
  for (int row = 1'000; row < 10'000; ++row) {
    spill_.put(std::to_string(row), KeyValueStore::hash(std::to_string(row)), {});
  }
  EXPECT_LT(used(), 200'000U);
  EXPECT_GT(present(1'000), 980);
}

TEST_F(SpillFileTest, SweepsEagerlyOnlyWhileTheDiskIsShort) {
  Rng rng(weir::testing::given_seed().value_or(1));
  const auto peak_on = [&](std::uint64_t disk_bytes) {
    files_.set_capacity(disk_bytes);
    std::uint64_t peak = 0;
    for (int step = 0; step < 22'000; ++step) {
      const auto row = static_cast<int>(rng.below(10'000));
      put(std::to_string(row), value_of(row));
      if (step > 10'000) {  // the disk is checked after each MiB
        peak = std::max(peak, disk_bytes - files_.disk_space("state")->available_bytes);
      }
    }
    return peak;
  };
  fill(10'000);
  const std::uint64_t ample = peak_on(100'000'000'000);
  EXPECT_GT(ample, 2'000'000U);
  EXPECT_LT(ample, 2'600'000U);
  EXPECT_LT(peak_on(100'000'000), 1'450'000U);
  EXPECT_GT(peak_on(100'000'000'000), 2'000'000U);
  EXPECT_GT(present(10'000), 9'800);
}

// Few keys and many writes cause dozens of sweeps.
TEST_F(SpillFileTest, NeverReturnsAnOutdatedValue) {
  Rng rng(weir::testing::given_seed().value_or(1));
  std::map<std::string, std::string> model;
  int hits = 0;
  const int steps = weir::testing::rounds(40'000, 2'000'000);
  for (int step = 0; step < steps; ++step) {
    const std::string key = std::to_string(rng.below(rng.chance(1, 10) ? 400 : 40));
    if (rng.chance(1, 2)) {
      const std::optional<std::string> value = get(key);
      ASSERT_TRUE(!value.has_value() || (model.contains(key) && model[key] == *value)) << step;
      hits += value.has_value() ? 1 : 0;
    } else if (rng.chance(1, 10)) {
      model.erase(key);
      spill_.put(key, KeyValueStore::hash(key), {});
    } else {
      model[key] =
          std::to_string(step) + std::string(rng.below(rng.chance(1, 50) ? 9000 : 200), 'x');
      put(key, model[key]);
    }
    if (rng.chance(1, 500)) {
      spill_.set_bytes_max(rng.below(100'000));
    }
  }
  EXPECT_GT(hits, steps / 4);
}

}  // namespace
}  // namespace weir::state::spill_file_test
