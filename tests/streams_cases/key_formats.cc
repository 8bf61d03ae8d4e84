#include "tests/streams_cases/family.h"
#include "tests/streams_cases/values.h"

#include <weir/runtime/commit_metadata.h>
#include <weir/runtime/murmur2.h>

// Byte-format rows for windowed keys, the partitioner and offset metadata.

namespace weir::streams_cases::key_formats {
namespace {

// Writes the key, reads it and writes it again.
template <class Key>
Json windowed_bytes(const Json& input) {
  std::string first;
  Serde<Key>::write({input.at("key"), input.at("start"), input.at("end")}, first);
  std::string second;
  Serde<Key>::write(Serde<Key>::read(first).value(), second);
  return {{"hex", hex_or_null(second)}};
}

Json partitions_of(const BytesRow& row) {
  const std::string key = row.input;
  Json partitions;
  for (const auto& item : row.line.at("partition_of").items()) {
    partitions[item.key()] = partition_for_key(key, std::stoi(item.key())).value();
  }
  return {{"int32", murmur2(key)}, {"partition_of", partitions}};
}

std::optional<Json> bytes_of(const BytesRow& row) {
  if (row.what == "windowed key, time") {
    return windowed_bytes<Windowed<std::string>>(row.input);
  }
  if (row.what == "windowed key (long), time") {
    return windowed_bytes<Windowed<std::int64_t>>(row.input);
  }
  if (row.what == "windowed key, session") {
    return windowed_bytes<SessionWindowed<std::string>>(row.input);
  }
  if (row.what == "murmur2") {
    return partitions_of(row);
  }
  if (!row.what.starts_with("offset metadata")) {
    return std::nullopt;
  }
  CommitMetadata metadata;
  metadata.partition_time = row.input;
  if (const std::size_t equals = row.what.find('='); equals != std::string::npos) {
    const std::size_t name = row.what.rfind(' ') + 1;
    metadata.processors[row.what.substr(name, equals - name)] = std::stoll(row.what.substr(equals + 1));
  }
  return Json{{"text", encode_commit_metadata(metadata)}};
}

const bool kRegistered = register_family({.bytes = bytes_of});

}  // namespace
}  // namespace weir::streams_cases::key_formats
