#include "apps/weir/mirror_origins.h"

#include <fmt/format.h>

#include <algorithm>

namespace weir::cli {
namespace {

// A cycle through a topic beyond this many is not detected.
constexpr std::size_t kOriginsMax = 256;

}  // namespace

Status MirrorOrigins::update() {
  Status read = read_positions();
  if (read.ok()) {
    return {};
  }
  reader_.reset();
  positions_.clear();
  return is_retriable(read.error().code()) ? read : Status();
}

Status MirrorOrigins::read_positions() {
  if (!reader_) {
    WEIR_TRY_ASSIGN(reader_, TopicReader::open(log_, source_.name + kMirrorPositionSuffix));
  }
  std::map<std::string, std::string> latest;
  WEIR_TRY(reader_->update_to_end([&latest](const RecordView& record) {
    latest[std::string(record.key.view_or_empty())] = record.value.view_or_empty();
    return Status();
  }));
  for (const auto& [key, text] : latest) {
    remember(key, text);
  }
  return {};
}

void MirrorOrigins::remember(const std::string& key, const std::string& text) {
  positions_.erase(key);
  Result<MirrorPosition> position = MirrorPosition::decode(text, 0);
  // A position outlives a deleted target, and does not apply to its successor.
  if (!position.ok() || (!position->target_id.is_zero() && !source_.id.is_zero() &&
                         position->target_id != source_.id)) {
    return;
  }
  if (position->origins.empty()) {  // written by 0.2
    position->origins.push_back({{}, key.substr(0, key.find('/')), position->source_id});
  }
  positions_.emplace(key, *std::move(position));
}

std::vector<TopicIdentity> MirrorOrigins::all() const {
  std::vector<TopicIdentity> topics{source_};
  for (const auto& [key, position] : positions_) {
    for (const TopicIdentity& origin : position.origins) {
      if (topics.size() < kOriginsMax && std::ranges::find(topics, origin) == topics.end()) {
        topics.push_back(origin);
      }
    }
  }
  return topics;
}

Status MirrorOrigins::check_no_cycle(const TopicIdentity& target, Backend& target_log,
                                     const TopicDescription& description) const {
  if (source_.is_same_topic(target)) {
    return {};  // file copies of one directory cannot be told apart
  }
  const auto is_target = [&](const TopicIdentity& origin) { return origin.is_same_topic(target); };
  for (const auto& [key, position] : positions_) {
    bool is_cycle = std::ranges::any_of(position.origins, is_target);
    const TopicIdentity& direct = position.origins.front();
    if (is_target(direct) && (direct.id.is_zero() || target.id.is_zero())) {
      // The name may belong to a new topic that is being restored from its copy.
      WEIR_TRY_ASSIGN(const auto found, compare_with_source(position, target_log, description));
      is_cycle = found != internal::Continuity::kDiverged;
    }
    if (is_cycle) {
      return Error(
          Errc::kInvalidArgument,
          fmt::format("target topic {} is itself mirrored into the source, so records would "
                      "circulate forever; choose another --to-topic, or stop the other mirror for "
                      "good and delete topic {}{} in the source",
                      target.name, source_.name, kMirrorPositionSuffix));
    }
  }
  return {};
}

}  // namespace weir::cli
