#include <weir/runtime/internal/topic_growth.h>
#include <weir/runtime/murmur2.h>

#include <boost/crc.hpp>
#include <fmt/format.h>

#include <charconv>

namespace weir::internal {
namespace {

constexpr std::string_view kAnnouncedText = "announced";
constexpr std::string_view kSealedText = "sealed";

// Removes a number that is not negative from the front of `text`.
template <typename Number>
bool take_number(std::string_view& text, Number& number) {
  const auto [end, error] = std::from_chars(text.data(), text.data() + text.size(), number);
  text.remove_prefix(static_cast<std::size_t>(end - text.data()));
  return error == std::errc() && number >= 0;
}

bool take_word(std::string_view& text, std::string_view word) {
  const bool is_found = text.starts_with(word);
  text.remove_prefix(is_found ? word.size() : 0);
  return is_found;
}

bool take_step(std::string_view& text, GrowthStep& step) {
  if (!take_number(text, step.from) || !take_word(text, ">") || !take_number(text, step.to) ||
      !take_word(text, ":") || step.from == 0 || step.to <= step.from || step.to % step.from != 0) {
    return false;
  }
  if (take_word(text, kAnnouncedText)) {
    return true;
  }
  if (take_word(text, kSealedText)) {
    step.phase = GrowthPhase::kSealed;
    return true;
  }
  step.phase = GrowthPhase::kOpen;
  for (std::int32_t parent = 0; parent < step.from; ++parent) {
    std::int64_t cut = 0;
    if ((parent > 0 && !take_word(text, "/")) || !take_number(text, cut)) {
      return false;
    }
    step.cuts.emplace_back(cut);
  }
  return true;
}

}  // namespace

std::string_view name_of(KeyHash hash) {
  return hash == KeyHash::kMurmur2 ? "murmur2" : "crc32";
}

std::optional<KeyHash> parse_key_hash(std::string_view name) {
  for (const KeyHash hash : {KeyHash::kMurmur2, KeyHash::kCrc32}) {
    if (name == name_of(hash)) {
      return hash;
    }
  }
  return std::nullopt;
}

PartitionId place_key(KeyHash hash, ByteView key, std::int32_t partitions) {
  if (hash == KeyHash::kMurmur2) {
    return partition_for_key(key, partitions);
  }
  boost::crc_32_type crc;
  crc.process_bytes(key.data(), key.size());
  return PartitionId(
      static_cast<std::int32_t>(crc.checksum() % static_cast<std::uint32_t>(partitions)));
}

std::string TopicGrowth::to_string() const {
  std::string text;
  for (const GrowthStep& step : steps) {
    text += fmt::format("{}{}>{}:", text.empty() ? "" : ";", step.from, step.to);
    if (step.phase != GrowthPhase::kOpen) {
      text += step.phase == GrowthPhase::kAnnounced ? kAnnouncedText : kSealedText;
    }
    for (std::size_t parent = 0; parent < step.cuts.size(); ++parent) {
      text += fmt::format("{}{}", parent == 0 ? "" : "/", step.cuts[parent].value());
    }
  }
  return text;
}

Result<TopicGrowth> TopicGrowth::parse(std::string_view text) {
  TopicGrowth growth;
  for (std::string_view rest = text; !rest.empty();) {
    const bool is_first = growth.steps.empty();
    GrowthStep step;
    if ((!is_first && (growth.is_in_progress() || !take_word(rest, ";"))) ||
        !take_step(rest, step) || (!is_first && step.from < growth.steps.back().to)) {
      return Error(Errc::kCorrupt,
                   fmt::format("{} has the invalid value \"{}\"; a newer version of Weir may have "
                               "written it",
                               kGrowthSetting, text));
    }
    growth.steps.push_back(std::move(step));
  }
  return growth;
}

}  // namespace weir::internal
