#include "tests/support/object_store_contract.h"

#include <weir/log/object_stores.h>
#include <weir/runtime/testing/manual_clock.h>
#include <weir/runtime/testing/memory_file_system.h>
#include <weir/runtime/testing/memory_object_store.h>

#include <cstdlib>
#include <filesystem>

namespace weir::log::object_store_test {

using ::testing::ElementsAre;
using ::testing::HasSubstr;
using weir::testing::keys_in;
using weir::testing::MemoryBucket;
using weir::testing::MemoryFileSystem;

std::shared_ptr<ObjectStore> directory(FileSystem& files) {
  return open_object_store("file:///disk/bucket/", {.files = &files}).value();
}

TEST(MemoryBucket, KeepsTheContract) {
  const weir::testing::ManualClock clock;
  MemoryBucket bucket(clock);
  weir::testing::check_object_store_contract([&] { return bucket.connect(); }, 10'000);
}

TEST(MemoryBucket, AppliesALateWriteOnlyIfItsConditionStillHolds) {
  const weir::testing::ManualClock clock;
  MemoryBucket bucket(clock);
  const auto store = bucket.connect();
  for (const char* key : {"a", "b"}) {
    bucket.fail_at(0, MemoryBucket::Fault::kApplyLate);
    EXPECT_EQ(store->put(key, "late", PutCondition::if_absent()).error().code(), Errc::kTimedOut);
  }
  bucket.crash_at(0, MemoryBucket::Fault::kLoseReply);
  EXPECT_FALSE(store->put("a", "first", {}).ok());
  EXPECT_FALSE(store->put("c", "after the crash", {}).ok());
  EXPECT_EQ(bucket.apply_late_writes(), 2U);
  EXPECT_EQ(bucket.objects(), (std::map<std::string, std::string>{{"a", "first"}, {"b", "late"}}));
}

TEST(DirectoryStore, KeepsTheContractOnTheDisk) {
  std::string folder = (std::filesystem::temp_directory_path() / "weir-store-XXXXXX").string();
  ASSERT_NE(::mkdtemp(folder.data()), nullptr);
  weir::testing::check_object_store_contract(
      [&] { return open_object_store("file://" + folder + "/new/prefix").value(); }, 2'500'000);
  EXPECT_TRUE(remove_tree(posix_file_system(), folder).ok());
}

TEST(DirectoryStore, HoldsTheOldOrTheNewObjectAfterAPowerCut) {
  for (std::uint64_t seed = 1; seed <= 4; ++seed) {
    bool was_written = false;
    for (std::uint64_t step = 0; !was_written; ++step) {
      MemoryFileSystem files({.seed = seed * 1000 + step});
      const std::string version = directory(files)->put("a/b/c", "old", {}).value();
      files.cut_power_at(step);
      was_written = directory(files)->put("a/b/c", "new", PutCondition::if_version(version)).ok();
      files.power_cut();
      const auto store = directory(files);
      const std::string bytes = store->get("a/b/c")->bytes;
      EXPECT_TRUE(bytes == "new" || (bytes == "old" && !was_written)) << bytes;
      EXPECT_THAT(keys_in(*store, ""), ElementsAre("a/b/c"));
      ASSERT_TRUE(store->abort_uploads("a/", INT64_MAX).ok());
      EXPECT_EQ(files.list("/disk/bucket/a/b")->size(), 1U);
    }
  }
}

TEST(DirectoryStore, TakesAnUnmountedDiskForAnOutage) {
  MemoryFileSystem files;
  const auto store = directory(files);
  ASSERT_TRUE(store->put("a", "x", {}).ok());
  ASSERT_TRUE(remove_tree(files, "/disk/bucket").ok());
  EXPECT_EQ(store->get("a").error().code(), Errc::kUnavailable);
  EXPECT_THAT(store->put("b", "x", {}).error().message(), HasSubstr("mounted"));
  EXPECT_FALSE(path_exists(files, "/disk/bucket"));
}

TEST(OpenObjectStore, NamesTheSupportedSchemesWithoutRepeatingTheUrl) {
  const Error error = open_object_store("ftp://user:hunter2@127.0.0.1/x").error();
  EXPECT_EQ(error.code(), Errc::kInvalidConfig);
  EXPECT_THAT(error.message(), HasSubstr("s3://BUCKET/PREFIX or file://PATH"));
  EXPECT_THAT(error.message(), ::testing::Not(HasSubstr("hunter2")));
  EXPECT_THAT(open_object_store("s3://b?endpoint=http://127.0.0.1:1").error().message(),
              HasSubstr("link it with weir::s3"));
  EXPECT_FALSE(is_object_store_url("data/s3://x"));
}

}  // namespace weir::log::object_store_test
