#pragma once

#include <weir/main/file_format.h>
#include <weir/main/program.h>
#include <weir/weir.h>

#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <string>
#include <utility>
#include <vector>

/// @file
/// Runs a topology as a program, or on files (`docs/reference/main.md`). Link `weir::main`.

namespace weir {

/// Runs a topology as a program. Its command-line options, which `--help` lists, override
/// `options`. With `--read`, it runs on files and prints the results. Returns the exit code.
///
/// Threading: Call it once, from `main()`. It takes over the signals of the process.
int run_main(int argc, char** argv, Topology topology, AppOptions options);

/// A file, or a folder of files, whose lines become the records of an input topic: text, numbers,
/// JSON Lines or CSV, plain or compressed (`docs/reference/files.md`). Protobuf and Avro values are
/// read from JSON or CSV.
struct FileInput {
  /// Returns the serialized key for a serialized value; `std::nullopt` is a null key.
  using KeyFunction = std::function<Result<std::optional<std::string>>(ByteView value)>;

  /// Reads a file into the topic with this name. The path `-` is the standard input.
  FileInput(std::string topic_name, std::string file, KeyFunction key = {})
      : topic(std::move(topic_name)), path(std::move(file)), key_of(std::move(key)) {}
  /// Reads records without keys.
  template <class K, class V>
  FileInput(Topic<K, V> input, std::string file)
      : FileInput(std::string(input.name), std::move(file)) {}
  /// Reads records whose key is the result of `key`, a function or a member of the value.
  template <class K, class V, class F>
  FileInput(Topic<K, V> input, std::string file, F key)
      : FileInput(std::string(input.name), std::move(file),
                  [key](ByteView bytes) -> Result<std::optional<std::string>> {
                    WEIR_TRY_ASSIGN(const auto value, Serde<internal::PlainOf<V>>::read(bytes));
                    const std::optional<internal::PlainOf<K>> typed(std::invoke(key, value));
                    std::string written;
                    return internal::append_bytes(typed, written) ? std::optional(written)
                                                                  : std::nullopt;
                  }) {}

  std::string topic;       ///< The name of the topic.
  std::string path;        ///< The path of the file.
  KeyFunction key_of;      ///< Empty if the records have no keys.
  FileFormat format = {};  ///< What cannot be detected, such as the time zone.
  /// Whether the records keep the order of their lines, instead of being sorted by event time.
  bool keeps_order = false;
};

/// The results of `run_files()`.
struct FileRun {
  /// A record of an output topic.
  struct Output {
    std::optional<std::string> key;      ///< The serialized key; `std::nullopt` if it is null.
    std::optional<std::string> value;    ///< The serialized value; `std::nullopt` if it is null.
    Timestamp timestamp = kNoTimestamp;  ///< The timestamp.
  };

  /// A record that lanes gave up, or that an error policy sent to the dead-letter topic.
  struct DeadLetter {
    std::string origin;  ///< `FILE:LINE` of its row; empty if it cannot be traced to one.
    std::string reason;  ///< Why it was given up, such as `permanent` or `quarantined`.
    std::string error;   ///< The message of its last failure.
    std::optional<std::string> key;    ///< The serialized key; `std::nullopt` if it is null.
    std::optional<std::string> value;  ///< The serialized value; `std::nullopt` if it is null.
  };

  /// Returns the records of an output topic. Null keys and values are `std::nullopt`.
  ///
  /// Requires: The topology writes the topic with these types.
  template <class K, class V>
  auto read_all(Topic<K, V> topic) const {
    using Key = std::optional<internal::PlainOf<K>>;
    using Value = std::optional<internal::PlainOf<V>>;
    const auto found = outputs.find(topic.name);
    WEIR_ASSERT(found != outputs.end());
    std::vector<Record<Key, Value>> records;
    for (const Output& output : found->second) {
      records.push_back({decode<Key>(output.key), decode<Value>(output.value), output.timestamp});
    }
    return records;
  }

  /// The records of each output topic. For a stream, they are ordered by timestamp and then by key.
  /// For a table, they are its final rows, ordered by key.
  std::map<std::string, std::vector<Output>, std::less<>> outputs;
  /// The number of dropped records by reason, such as `late`, `null_key` or `dead_letter`.
  std::map<std::string, std::uint64_t> dropped;
  /// The number of timers that were still pending at the end, by the name of their store.
  std::map<std::string, std::uint64_t> unfired_timers = {};
  /// The dead letters, in the order of their rows. `dropped` counts them too.
  std::vector<DeadLetter> dead_letters = {};

 private:
  template <class Optional>
  static Optional decode(const std::optional<std::string>& bytes) {
    return bytes.has_value() ? Optional(Serde<typename Optional::value_type>::read(*bytes).value())
                             : std::nullopt;
  }
};

/// Runs the topology on the files in event-time order, and finishes its input. Nothing is stored,
/// and the results are held in memory.
///
/// Errors: Those of the topology and of `App`. An invalid record is named by its file and line.
Result<FileRun> run_files(const Topology& topology, const std::vector<FileInput>& inputs,
                          AppOptions options = {});

}  // namespace weir
