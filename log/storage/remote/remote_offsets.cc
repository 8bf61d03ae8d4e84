#include "log/storage/remote/remote_offsets.h"

#include <weir/runtime/crc32c.h>

#include <fmt/format.h>

#include <charconv>
#include <optional>

namespace weir::log {
namespace {

constexpr std::string_view kRemoteOffsetsVersion = "1";

std::string_view take_until(std::string_view& text, char separator) {
  const std::string_view taken = text.substr(0, text.find(separator));
  text.remove_prefix(std::min(text.size(), taken.size() + 1));
  return taken;
}

template <class Number>
std::optional<Number> take_natural(std::string_view& line) {
  const std::string_view word = take_until(line, ' ');
  Number value = 0;
  const auto [stop, error] = std::from_chars(word.data(), word.data() + word.size(), value);
  const bool is_valid = error == std::errc() && stop == word.data() + word.size() && value >= 0;
  return is_valid ? std::optional(value) : std::nullopt;
}

std::string remote_offsets_crc_line(std::string_view body) {
  return fmt::format("{:08x}\n", crc32c(body));
}

}  // namespace

std::string encode_remote_checkpoint(const RemoteCheckpoint& checkpoint) {
  std::string text =
      fmt::format("{}\n{}\n{}\n", kRemoteOffsetsVersion, checkpoint.url, checkpoint.owner);
  for (const auto& [key, offsets] : checkpoint.partitions) {
    text += fmt::format("{} {} {} {}\n", key.first.to_string(), key.second.value(),
                        offsets.log_start.value(), offsets.tiered_end.value());
  }
  return text + remote_offsets_crc_line(text);
}

Result<RemoteCheckpoint> parse_remote_checkpoint(std::string_view text) {
  constexpr std::size_t kCrcLineBytes = 9;
  std::string_view body = text.substr(0, text.size() - std::min(text.size(), kCrcLineBytes));
  if (text.substr(body.size()) != remote_offsets_crc_line(body)) {
    return Error(Errc::kCorrupt, "the checksum is wrong");
  }
  if (take_until(body, '\n') != kRemoteOffsetsVersion) {
    return Error(Errc::kUnsupported, "it was written by a later version of Weir");
  }
  RemoteCheckpoint checkpoint;
  checkpoint.url = take_until(body, '\n');
  checkpoint.owner = take_until(body, '\n');
  while (!body.empty()) {
    std::string_view line = take_until(body, '\n');
    const Result<Uuid> id = Uuid::parse(take_until(line, ' '));
    const auto partition = take_natural<std::int32_t>(line);
    const auto start = take_natural<std::int64_t>(line);
    const auto end = take_natural<std::int64_t>(line);
    if (!id.ok() || !partition || !start || !end || !line.empty()) {
      return Error(Errc::kCorrupt, "a line is not a topic id, a partition and two offsets");
    }
    checkpoint.partitions[{*id, PartitionId(*partition)}] = {Offset(*start), Offset(*end)};
  }
  return checkpoint;
}

Result<RemoteCheckpoint> read_remote_checkpoint(FileSystem& files, const std::string& path) {
  const Result<std::string> text = read_file(files, path);
  if (!text.ok()) {
    return text.error().code() == Errc::kNotFound ? Result<RemoteCheckpoint>(RemoteCheckpoint())
                                                  : Result<RemoteCheckpoint>(text.error());
  }
  Result<RemoteCheckpoint> parsed = parse_remote_checkpoint(*text);
  if (!parsed.ok() && parsed.error().code() == Errc::kCorrupt) {
    return Error(Errc::kCorrupt,
                 fmt::format("{} is damaged ({}), so the start of tiered partitions is unknown; "
                             "remove the file and start with weir.remote.url, and it is rebuilt "
                             "from the bucket",
                             path, parsed.error().message()));
  }
  return parsed.ok() ? std::move(parsed) : std::move(parsed).error().with_context(path);
}

Status write_remote_checkpoint(FileSystem& files, const std::string& path,
                               const RemoteCheckpoint& checkpoint) {
  return replace_file(files, path, encode_remote_checkpoint(checkpoint));
}

}  // namespace weir::log
