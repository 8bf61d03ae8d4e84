#include "tests/streams_cases/family.h"
#include "tests/streams_cases/values.h"

#include <weir/runtime/commit_metadata.h>
#include <weir/runtime/murmur2.h>
#include <weir/state/list_serde.h>

// Byte-format rows for windowed keys, lists, the partitioner and offset metadata.

namespace weir::streams_cases::record_formats {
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

// Null unless the list can be read back and every truncation is rejected.
template <class T, class List = KafkaList<T>>
Json list_bytes(const Json& input) {
  List list;
  for (const Json& element : input) {
    list.elements.push_back(element.is_null() ? std::nullopt : std::optional(element.get<T>()));
  }
  std::string bytes;
  Serde<List>::write(list, bytes);
  for (std::size_t size = 0; size < bytes.size(); ++size) {
    if (Serde<List>::read(ByteView(bytes).substr(0, size)).ok()) {
      return nullptr;
    }
  }
  return Serde<List>::read(bytes).value() == list ? Json{{"hex", hex_or_null(bytes)}} : Json();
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
  if (row.what.starts_with("serde list<integer>")) {
    return list_bytes<std::int32_t>(row.input);
  }
  if (row.what.starts_with("serde list<long>")) {
    return list_bytes<std::int64_t>(row.input);
  }
  if (row.what.starts_with("serde list<string>")) {
    return list_bytes<std::string>(row.input);
  }
  if (row.what.starts_with("serde list<uuid>")) {
    return list_bytes<std::string, KafkaList<std::string, 36>>(row.input);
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
    metadata.processors[row.what.substr(name, equals - name)] =
        std::stoll(row.what.substr(equals + 1));
  }
  return Json{{"text", encode_commit_metadata(metadata)}};
}

const bool kRegistered = register_family({.bytes = bytes_of});

}  // namespace
}  // namespace weir::streams_cases::record_formats
