#include "operators/task/release_pauses.h"

#include "operators/plan/release_isolation.h"
#include "operators/task/byte_fields.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

// The bytes are described in docs/internals/formats/offsets_topic.md.

namespace weir::internal {
namespace {

// A store that is full again after one key must not cause a commit for each result.
constexpr std::size_t kPieceResultsMin = 4;
constexpr std::uint8_t kPausedFormat = 1;

std::string encode_paused(ByteView cursor, const Flow& cause) {
  std::string bytes;
  append_with_length(cursor, bytes);
  const RecordContext& record = cause.record;
  append_number(record.timestamp, bytes);
  append_number(record.stream_time, bytes);
  append_with_length(ByteView(record.topic), bytes);
  append_number(record.partition.value(), bytes);
  append_number(record.offset.value(), bytes);
  append_number<std::uint8_t>(cause.is_out_of_order ? 1 : 0, bytes);
  append_number<std::uint8_t>(cause.is_untimed ? 1 : 0, bytes);
  append_number(record.headers.count(), bytes);
  for (const HeaderView& header : record.headers) {
    append_with_length(header.name, bytes);
    append_with_length(header.value, bytes);
  }
  return bytes;
}

// The result borrows from the fields and from `headers`.
Flow decode_paused_cause(ByteFieldReader& fields, Headers& headers) {
  Flow cause;
  RecordContext& record = cause.record;
  record.timestamp = fields.number<Timestamp>();
  record.stream_time = fields.number<Timestamp>();
  record.topic = fields.with_length().view_or_empty();
  record.partition = PartitionId(fields.number<std::int32_t>());
  record.offset = Offset(fields.number<std::int64_t>());
  cause.is_out_of_order = fields.number<std::uint8_t>() != 0;
  cause.is_untimed = fields.number<std::uint8_t>() != 0;
  for (auto count = fields.number<std::int32_t>(); count > 0 && fields.is_valid(); --count) {
    const ByteView name = fields.with_length().view_or_empty();
    headers.add(name, fields.with_length());
  }
  record.headers = headers.view();
  return cause;
}

}  // namespace

bool Piece::is_over() {
  task_.bounds_.make_room();  // one result can cause any number of writes
  ++results_;
  const bool is_overdue = task_.context_.timer().step();
  if (is_overdue) {
    task_.context_.set_awaits_commit(true);  // also ends a sequence of releases too small to pause
  }
  return task_.pauses_total_ != pauses_before_ ||
         (results_ > kPieceResultsMin && (task_.bounds_.is_suspended() || is_overdue));
}

bool Release::may_pause() const {
  return !is_finishing_ && !is_too_large_ && !task_.is_forbidden_ &&
         (pauses_in_records_ || std::ranges::count(nodes_, task_.driven_) != 0);
}

void Release::begin_row(ByteView key, std::uint64_t rank) {
  if (task_.stamper_ != nullptr) {
    task_.stamper_->begin_release(number_, rank, key);
  }
}

bool Release::pause(const Flow& cause, ByteView cursor) {
  saved_ = encode_paused(cursor, cause);
  if (!task_.times_.has_room_for_paused(task_.encode())) {
    saved_.clear();
    is_too_large_ = true;
    return false;
  }
  ++task_.paused_;
  ++task_.pauses_total_;
  if (task_.stamper_ != nullptr) {
    task_.place_ = task_.stamper_->current();
    task_.stamper_->raise(task_.place_);
  }
  task_.context_.set_awaits_commit(true);
  task_.context_.interrupt();
  return true;
}

ByteView Release::cursor() const {
  return ByteFieldReader(saved_).with_length().view_or_empty();
}

void Release::resume() {
  const std::string saved = std::exchange(saved_, {});
  --task_.paused_;
  if (task_.stamper_ != nullptr) {
    task_.stamper_->raise(task_.place_);
  }
  ByteFieldReader fields(saved);
  const ByteView cursor = fields.with_length().view_or_empty();
  Headers headers;
  Flow cause = decode_paused_cause(fields, headers);
  resume_(cursor, cause);
}

Release& ReleasePauses::declare(const NodeSlot& slot, std::string_view name, Release::Resume resume,
                                Cause cause) {
  const auto found = std::ranges::find(releases_, name, &Release::name_);
  const auto number = static_cast<std::size_t>(found - releases_.begin());
  Release& release =
      found != releases_.end() ? *found : releases_.emplace_back(*this, name, std::move(resume));
  release.number_ = number;
  release.nodes_.push_back(slot.id);
  release.pauses_in_records_ = release.pauses_in_records_ && cause == Cause::kAny &&
                               has_isolated_results(*slot.plan, slot.id);
  return release;
}

void ReleasePauses::resume() {
  const std::uint64_t pauses_before = pauses_total_;
  for (auto release = releases_.rbegin();
       release != releases_.rend() && pauses_total_ == pauses_before && !context_.failed();
       ++release) {
    if (release->is_paused()) {
      drive(release->nodes_.front(), [&] { release->resume(); });
    }
  }
}

void ReleasePauses::finish() {
  while (any() && !context_.failed()) {
    std::ranges::find_if(releases_.rbegin(), releases_.rend(), &Release::is_paused)->finish();
  }
}

std::string ReleasePauses::encode() const {
  std::string bytes;
  append_number(kPausedFormat, bytes);
  append_number<std::uint8_t>(activity_.is_closing ? 1 : 0, bytes);
  append_number(activity_.next_entry, bytes);
  append_number(place_.stamp.time, bytes);
  append_number(place_.stamp.tie, bytes);
  append_number<std::uint8_t>(place_.is_untimed ? 1 : 0, bytes);
  append_number(static_cast<std::int32_t>(std::ranges::count_if(releases_, &Release::is_paused)),
                bytes);
  for (const Release& release : releases_) {
    if (release.is_paused()) {
      append_with_length(ByteView(release.name_), bytes);
      append_with_length(ByteView(release.saved_), bytes);
    }
  }
  return bytes;
}

void ReleasePauses::save() {
  times_.set_paused(is_pending() ? encode() : std::string());
}

Status ReleasePauses::load() {
  if (!times_.has_paused()) {
    return {};
  }
  const std::string bytes = times_.paused();
  ByteFieldReader fields(bytes);
  fields.require(fields.number<std::uint8_t>() == kPausedFormat);
  activity_.is_closing = fields.number<std::uint8_t>() != 0;
  activity_.next_entry = fields.number<std::uint32_t>();
  place_.stamp = {fields.number<Timestamp>(), fields.number<std::uint64_t>()};
  place_.is_untimed = fields.number<std::uint8_t>() != 0;
  for (auto count = fields.number<std::int32_t>(); count > 0 && fields.is_valid(); --count) {
    const ByteView name = fields.with_length().view_or_empty();
    const ByteView saved = fields.with_length().view_or_empty();
    const auto release = std::ranges::find(releases_, name, &Release::name_);
    fields.require(!saved.empty() && (release == releases_.end() || !release->is_paused()));
    if (!fields.is_valid()) {
      break;
    }
    if (release == releases_.end()) {
      return Error(Errc::kInvalidConfig,
                   fmt::format("the previous run ended while it released the results of '{}', "
                               "which this program does not have; run the previous program and "
                               "stop it cleanly, or reset the application",
                               name));
    }
    release->saved_ = saved;
    ++paused_;
  }
  return fields.status("the paused release in the committed offsets");
}

}  // namespace weir::internal
