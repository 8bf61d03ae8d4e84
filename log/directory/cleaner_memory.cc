#include "log/directory/cleaner_memory.h"

#include "log/format/record/text_fields.h"

#include <fmt/format.h>

#include <string_view>

namespace weir::log {
namespace {

Result<TombstoneHorizons> parse_horizons(std::string_view text, const std::string& path) {
  TombstoneHorizons horizons;
  std::int64_t count = 0;
  if (take_field(text, '\n') != "0" || !parse_natural(take_field(text, '\n'), &count)) {
    return Error(Errc::kCorrupt, fmt::format("{} does not start with version 0 and a count", path));
  }
  for (std::int64_t i = 0; i < count; ++i) {
    std::string_view line = take_field(text, '\n');
    const Result<Uuid> id = Uuid::parse(take_field(line, ' '));
    std::int64_t partition = 0;
    std::int64_t offset = 0;
    if (!id.ok() || !parse_natural(take_field(line, ' '), &partition) || partition > INT32_MAX ||
        !parse_natural(line, &offset)) {
      return Error(Errc::kCorrupt,
                   fmt::format("{}: line {} is not a tombstone horizon", path, i + 3));
    }
    horizons[{*id, PartitionId(static_cast<std::int32_t>(partition))}] = Offset(offset);
  }
  return horizons;
}

}  // namespace

Result<TombstoneHorizons> read_tombstone_horizons(FileSystem& files, const std::string& path) {
  const Result<std::string> text = read_file(files, path);
  if (!text.ok()) {
    return text.error().code() == Errc::kNotFound ? Result<TombstoneHorizons>(TombstoneHorizons())
                                                  : text.error();
  }
  return parse_horizons(*text, path);
}

Status write_tombstone_horizons(FileSystem& files, const std::string& path,
                                const TombstoneHorizons& horizons) {
  std::string text = fmt::format("0\n{}\n", horizons.size());
  for (const auto& [key, offset] : horizons) {
    text += fmt::format("{} {} {}\n", key.first.to_string(), key.second.value(), offset.value());
  }
  return replace_file(files, path, text);
}

}  // namespace weir::log
