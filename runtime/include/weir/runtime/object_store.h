#pragma once

#include <weir/runtime/result.h>

#include <cstdint>
#include <functional>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

namespace weir {

struct ObjectInfo {
  std::string key;
  std::uint64_t size = 0;
  std::int64_t modified_ms = 0;  // since the Unix epoch, by the store's clock
};

struct StoredObject {
  std::string bytes;
  std::string version;  // for PutCondition::if_version()
};

struct ObjectPage {
  std::vector<ObjectInfo> objects;  // in no particular order
  std::string next;                 // the token of the next page; empty on the last one
};

struct PutCondition {
  enum class Kind { kAlways, kIfAbsent, kIfVersion };
  Kind kind = Kind::kAlways;
  std::string version = {};

  static PutCondition if_absent() { return {Kind::kIfAbsent}; }
  static PutCondition if_version(std::string version) {
    return {Kind::kIfVersion, std::move(version)};
  }
};

// The content of a large object. The store may read a range more than once.
struct ObjectSource {
  std::uint64_t size = 0;
  // Returns exactly `length` bytes.
  std::function<Result<std::string>(std::uint64_t position, std::size_t length)> read;
};

// A set of objects below one prefix of a bucket, or in one directory. Keys are relative to that
// place and use `/` as the separator. An object becomes visible whole or not at all.
//
// Errors:    kUnavailable or kTimedOut if the request can be repeated; a write may then have been
//            applied, or may be applied later. kUnauthorized for refused credentials, and
//            kInvalidConfig for a missing bucket. No message contains a secret.
// Threading: thread-safe. Every call blocks, for a bounded time.
class ObjectStore {
 public:
  virtual ~ObjectStore() = default;

  // Without credentials, for messages.
  virtual std::string url() const = 0;

  // Returns the new version. Errors: kExists or kFenced if the condition if_absent() or
  // if_version() does not hold.
  virtual Result<std::string> put(const std::string& key, std::string_view bytes,
                                  const PutCondition& condition) = 0;
  // Writes an object of any size with bounded memory.
  virtual Status upload(const std::string& key, const ObjectSource& source) = 0;

  // Errors: kNotFound.
  virtual Result<StoredObject> get(const std::string& key) = 0;
  // Returns fewer than `length` bytes only at the end of the object. Errors: kNotFound.
  virtual Result<std::string> get_range(const std::string& key, std::uint64_t position,
                                        std::size_t length) = 0;
  // Lists the keys that start with `prefix`. `token` is empty or the `next` of the previous page.
  virtual Result<ObjectPage> list(const std::string& prefix, const std::string& token) = 0;

  // Fills `buffers` one after the other with the bytes from `position` on, in one request. Returns
  // how many were read: fewer than fit only at the end of the object. Errors: kNotFound.
  virtual Result<std::size_t> read_into(const std::string& key, std::uint64_t position,
                                        std::span<const std::span<char>> buffers);
  // The distinct names N of the keys `prefix`N/..., sorted. `prefix` is empty or ends with `/`.
  virtual Result<std::vector<std::string>> list_folders(const std::string& prefix);

  // Succeeds also if the object does not exist.
  virtual Status remove(const std::string& key) = 0;

  // Discards the parts that a crash during upload() left below `prefix`, if the upload began before
  // `before_ms` (since the Unix epoch). They take space, but list() does not show them.
  virtual Status abort_uploads(const std::string& /*prefix*/, std::int64_t /*before_ms*/) {
    return {};
  }

  // Makes running and later calls fail with kClosed, so that the caller's threads can stop.
  virtual void cancel() = 0;
};

// All pages of ObjectStore::list(), sorted by key.
Result<std::vector<ObjectInfo>> list_objects(ObjectStore& store, const std::string& prefix);

// A key has at most 1,024 bytes and consists of names separated by `/`. A name is not empty, has at
// most 255 bytes and no control character, and does not start with a dot.
// Errors: kInvalidArgument.
Status check_object_key(std::string_view key);

}  // namespace weir
