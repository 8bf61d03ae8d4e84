#pragma once

#include <weir/runtime/object_store.h>

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <array>
#include <atomic>
#include <functional>
#include <memory>
#include <thread>

// What every ObjectStore must do.

namespace weir::testing {

// Each call gives a new client of the same store, which is empty at first.
using ConnectToStore = std::function<std::shared_ptr<ObjectStore>()>;

inline std::vector<std::string> keys_in(ObjectStore& store, const std::string& prefix) {
  std::vector<std::string> keys;
  for (const ObjectInfo& object : list_objects(store, prefix).value()) {
    keys.push_back(object.key);
  }
  return keys;
}

inline void check_store_reads(ObjectStore& store) {
  const std::string key = "reads/a b+c=d&e%f?g#h:*<\"\xd0\xb6";
  EXPECT_EQ(store.get(key).error().code(), Errc::kNotFound);
  EXPECT_EQ(store.get_range(key, 0, 1).error().code(), Errc::kNotFound);
  const std::string version = store.put(key, "0123456789", {}).value();
  EXPECT_EQ(store.get(key)->bytes, "0123456789");
  EXPECT_EQ(store.get(key)->version, version);
  EXPECT_EQ(store.get_range(key, 2, 3).value(), "234");
  EXPECT_EQ(store.get_range(key, 2, 0).value(), "");
  EXPECT_EQ(store.get_range(key, 8, SIZE_MAX).value(), "89");
  EXPECT_EQ(store.get_range(key, 10, 5).value(), "");
  std::string first(3, '.');
  std::string second(9, '.');
  const std::array<std::span<char>, 2> buffers = {first, second};
  EXPECT_EQ(store.read_into(key, 1, buffers).value(), 9U);
  EXPECT_EQ(first + "|" + second, "123|456789...");
  EXPECT_THAT(keys_in(store, "reads/a b+"), ::testing::ElementsAre(key));
  EXPECT_EQ(list_objects(store, "reads/")->front().size, 10U);
  EXPECT_GT(list_objects(store, "reads/")->front().modified_ms, 1'600'000'000'000);

  ASSERT_TRUE(store.put("reads/empty", "", {}).ok());
  EXPECT_EQ(store.get("reads/empty")->bytes, "");
  EXPECT_EQ(store.get_range("reads/empty", 0, 4).value(), "");
  for (const char* invalid : {"", "/a", "a/", "a//b", "../a", "a/./b", "a\nb"}) {
    EXPECT_EQ(store.put(invalid, "x", {}).error().code(), Errc::kInvalidArgument) << invalid;
  }
}

inline void check_store_lists(ObjectStore& store) {
  using ::testing::ElementsAre;
  for (const char* key : {"l/a/1", "l/a/2/x", "l/a-b/1", "l/ab", "m"}) {
    ASSERT_TRUE(store.put(key, "x", {}).ok());
  }
  EXPECT_THAT(keys_in(store, "l/a"), ElementsAre("l/a-b/1", "l/a/1", "l/a/2/x", "l/ab"));
  EXPECT_THAT(keys_in(store, "l/a/"), ElementsAre("l/a/1", "l/a/2/x"));
  EXPECT_THAT(keys_in(store, "none/"), ElementsAre());
  EXPECT_THAT(store.list_folders("l/").value(), ElementsAre("a", "a-b"));
  EXPECT_TRUE(store.remove("l/a-b/1").ok());
  EXPECT_TRUE(store.remove("l/a-b/1").ok());
  EXPECT_EQ(store.get("l/a-b/1").error().code(), Errc::kNotFound);
  EXPECT_THAT(store.list_folders("l/").value(), ElementsAre("a"));
}

inline void check_store_uploads(ObjectStore& store, std::size_t size) {
  std::string bytes(size, 'x');
  for (std::size_t i = 0; i < size; i += 4093) {
    bytes[i] = static_cast<char>(i / 4093);
  }
  bool fails = true;
  const auto read = [&](std::uint64_t position, std::size_t length) -> Result<std::string> {
    if (fails && position + length == size) {
      return Error(Errc::kCorrupt, "the source failed");
    }
    return bytes.substr(position, length);
  };
  EXPECT_EQ(store.upload("uploads/large", {size, read}).error().code(), Errc::kCorrupt);
  EXPECT_THAT(keys_in(store, "uploads/"), ::testing::ElementsAre());
  fails = false;
  ASSERT_TRUE(store.upload("uploads/large", {size, read}).ok());
  EXPECT_TRUE(store.abort_uploads("uploads/", INT64_MAX).ok());
  EXPECT_TRUE(store.get_range("uploads/large", 0, SIZE_MAX).value() == bytes);
}

// Clients increment one counter by conditional writes, so no increment may be lost.
inline void check_store_conditions(const ConnectToStore& connect) {
  constexpr int kClients = 4;
  constexpr int kIncrements = 5;
  std::atomic<int> creators = 0;
  const auto increment = [&] {
    const std::shared_ptr<ObjectStore> store = connect();
    const Result<std::string> created = store->put("counter", "0", PutCondition::if_absent());
    creators += created.ok() ? 1 : 0;
    ASSERT_TRUE(created.ok() || created.error().code() == Errc::kExists);
    for (int done = 0; done < kIncrements;) {
      const StoredObject seen = store->get("counter").value();
      const Result<std::string> written =
          store->put("counter", std::to_string(std::stoi(seen.bytes) + 1),
                     PutCondition::if_version(seen.version));
      ASSERT_TRUE(written.ok() || written.error().code() == Errc::kFenced)
          << written.error().to_string();
      done += written.ok() ? 1 : 0;
    }
  };
  std::array<std::jthread, kClients> clients;
  for (std::jthread& client : clients) {
    client = std::jthread(increment);
  }
  clients = {};
  EXPECT_EQ(creators, 1);
  EXPECT_EQ(connect()->get("counter")->bytes, std::to_string(kClients * kIncrements));
}

inline void check_object_store_contract(const ConnectToStore& connect, std::size_t upload_bytes) {
  const std::shared_ptr<ObjectStore> store = connect();
  check_store_reads(*store);
  check_store_lists(*store);
  check_store_uploads(*store, upload_bytes);
  check_store_conditions(connect);
  store->cancel();
  EXPECT_EQ(store->get("m").error().code(), Errc::kClosed);
  EXPECT_EQ(store->put("m", "y", {}).error().code(), Errc::kClosed);
  EXPECT_EQ(connect()->get("m")->bytes, "x");
}

}  // namespace weir::testing
