#include <weir/runtime/commit_metadata.h>
#include <weir/runtime/crc32c.h>
#include <weir/runtime/endian.h>
#include <weir/runtime/internal/text.h>
#include <weir/runtime/varint.h>

#include <fmt/format.h>

#include <algorithm>
#include <optional>

namespace weir {

namespace {

constexpr char kVersion = 2;
constexpr char kMagic = static_cast<char>(0xC5);
constexpr char kEnvelopeVersion = 1;
constexpr char kTimesSection = 1;
constexpr char kLaneMapSection = 2;
constexpr char kCrashesSection = 3;
constexpr char kOrderSection = 4;
// Magic, version, three section heads of at most 1 + 2 bytes, CRC.
constexpr std::size_t kEnvelopeBytes = 2 + 3 * 3 + 4;
constexpr std::size_t kRawBytesMax = kCommitMetadataBytesMax / 4 * 3;

template <class T>
void append_be(std::string& out, T value) {
  char bytes[sizeof(T)];
  store_be(bytes, value);
  out.append(bytes, sizeof(bytes));
}

template <class T>
std::optional<T> take_be(std::string_view& in) {
  if (in.size() < sizeof(T)) {
    return std::nullopt;
  }
  const T value = load_be<T>(in.data());
  in.remove_prefix(sizeof(T));
  return value;
}

bool read_processors(std::string_view in, std::map<std::string, std::int64_t>& processors) {
  if (in.empty()) {
    return true;
  }
  const std::optional<std::int32_t> count = take_be<std::int32_t>(in);
  for (std::int32_t i = 0; count.has_value() && i < *count; ++i) {
    const std::optional<std::int32_t> length = take_be<std::int32_t>(in);
    if (!length.has_value() || *length < 0 || in.size() < static_cast<std::size_t>(*length)) {
      return false;
    }
    std::string name(in.substr(0, static_cast<std::size_t>(*length)));
    in.remove_prefix(static_cast<std::size_t>(*length));
    const std::optional<std::int64_t> value = take_be<std::int64_t>(in);
    if (!value.has_value()) {
      return false;
    }
    processors.emplace(std::move(name), *value);
  }
  return count.has_value();
}

Error not_metadata(std::string_view text) {
  return {Errc::kCorrupt,
          fmt::format("commit metadata '{}' was not written by a stream application", text)};
}

std::string encode_times(const CommitMetadata& metadata) {
  std::string bytes(1, kVersion);
  append_be(bytes, metadata.partition_time);
  if (!metadata.processors.empty()) {
    append_be(bytes, static_cast<std::int32_t>(metadata.processors.size()));
    for (const auto& [name, value] : metadata.processors) {
      append_be(bytes, static_cast<std::int32_t>(name.size()));
      bytes += name;
      append_be(bytes, value);
    }
  }
  return bytes;
}

std::string encode_crashes(const CommitMetadata& metadata) {
  std::string bytes;
  std::size_t count = 0;
  for (const auto& [offset, crashes] : metadata.crashes) {
    if (count++ == kCommitCrashesMax) {
      break;
    }
    char number[10];
    bytes.append(number, write_uvarint(number, static_cast<std::uint64_t>(offset.value())));
    bytes += static_cast<char>(crashes);
  }
  return bytes;
}

// False: no such section.
bool read_crashes(std::string_view bytes, CommitMetadata& metadata) {
  while (!bytes.empty()) {
    std::uint64_t offset = 0;
    const char* const end = bytes.data() + bytes.size();
    const char* const in = read_uvarint64(bytes.data(), end, &offset);
    if (in == nullptr || in == end || offset > INT64_MAX ||
        metadata.crashes.size() == kCommitCrashesMax) {
      return false;
    }
    metadata.crashes[Offset(static_cast<std::int64_t>(offset))] = static_cast<std::uint8_t>(*in);
    bytes.remove_prefix(static_cast<std::size_t>(in + 1 - bytes.data()));
  }
  return true;
}

void append_section(std::string& out, char id, std::string_view bytes) {
  char length[10];
  out += id;
  out.append(length, write_uvarint(length, bytes.size()));
  out += bytes;
}

// Versions 1 and 2. False: cut short.
bool read_times(std::string_view bytes, CommitMetadata& metadata) {
  const bool has_map = bytes.front() == kVersion;
  bytes.remove_prefix(1);
  const std::optional<std::int64_t> time = take_be<std::int64_t>(bytes);
  if (!time.has_value() || (has_map && !read_processors(bytes, metadata.processors))) {
    return false;
  }
  metadata.partition_time = *time;
  return true;
}

bool is_times_version(char version) {
  return version == 1 || version == kVersion;
}

// The sections between version and CRC. False: cut short.
bool read_sections(std::string_view bytes, CommitMetadata& metadata) {
  while (!bytes.empty()) {
    const char id = bytes.front();
    std::uint64_t length = 0;
    const char* const in = read_uvarint64(bytes.data() + 1, bytes.data() + bytes.size(), &length);
    if (in == nullptr || length > static_cast<std::size_t>(bytes.data() + bytes.size() - in)) {
      return false;
    }
    const std::string_view section(in, static_cast<std::size_t>(length));
    bytes.remove_prefix(static_cast<std::size_t>(in - bytes.data()) + section.size());
    if (id == kLaneMapSection) {
      metadata.lane_map = section;
    } else if (id == kOrderSection) {
      metadata.order = section;
    } else if ((id == kTimesSection && (section.empty() || !is_times_version(section.front()) ||
                                        !read_times(section, metadata))) ||
               (id == kCrashesSection && !read_crashes(section, metadata))) {
      return false;
    }
  }
  return true;
}

bool read_envelope(std::string_view bytes, CommitMetadata& metadata) {
  if (bytes.size() < 2 + 4) {
    return false;
  }
  const std::string_view covered = bytes.substr(0, bytes.size() - 4);
  return load_be<std::uint32_t>(covered.data() + covered.size()) == crc32c(covered) &&
         read_sections(covered.substr(2), metadata);
}

}  // namespace

std::string encode_commit_metadata(const CommitMetadata& metadata) {
  const std::string times = encode_times(metadata);
  if (metadata.lane_map.empty() && metadata.crashes.empty() && metadata.order.empty()) {
    return internal::to_base64(times);
  }
  std::string bytes{kMagic, kEnvelopeVersion};
  append_section(bytes, kTimesSection, times);
  if (!metadata.lane_map.empty()) {
    append_section(bytes, kLaneMapSection, metadata.lane_map);
  }
  if (!metadata.crashes.empty()) {
    append_section(bytes, kCrashesSection, encode_crashes(metadata));
  }
  if (!metadata.order.empty()) {
    append_section(bytes, kOrderSection, metadata.order);
  }
  append_be(bytes, crc32c(bytes));
  return internal::to_base64(bytes);
}

std::size_t lane_map_room(const CommitMetadata& metadata) {
  const std::size_t order = metadata.order.empty() ? 0 : 3 + metadata.order.size();
  const std::size_t taken =
      encode_times(metadata).size() + encode_crashes(metadata).size() + order + kEnvelopeBytes;
  return taken < kRawBytesMax ? kRawBytesMax - taken : 0;
}

Result<CommitMetadata> decode_commit_metadata(std::string_view text) {
  if (text.empty()) {
    return CommitMetadata{};
  }
  const std::optional<std::string> bytes = internal::from_base64(text);
  if (!bytes.has_value() || bytes->empty()) {
    return not_metadata(text);
  }
  const char version = bytes->front();
  const bool is_envelope = version == kMagic && bytes->size() > 1;
  if (is_envelope ? (*bytes)[1] != kEnvelopeVersion : !is_times_version(version)) {
    return Error(
        Errc::kUnsupported,
        fmt::format("commit metadata has version {}; Kafka's 1 and 2 and Weir's 1 are known",
                    static_cast<int>(is_envelope ? (*bytes)[1] : version)));
  }
  CommitMetadata metadata;
  if (is_envelope ? !read_envelope(*bytes, metadata) : !read_times(*bytes, metadata)) {
    return not_metadata(text);
  }
  return metadata;
}

}  // namespace weir
