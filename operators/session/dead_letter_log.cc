#include "operators/session/dead_letter_log.h"

#include <weir/runtime/internal/error_text.h>
#include <weir/runtime/json_text.h>
#include <weir/runtime/logger.h>

#include <fmt/format.h>

#include <utility>

namespace weir::internal {
namespace {

constexpr std::size_t kLoggedSessionBytesMax = 100;
constexpr std::size_t kLoggedErrorBytesMax = 512;

}  // namespace

void DeadLetterLog::add(const DeadLetter& letter, const TopicPartition& source,
                        const std::string& topic) {
  ++count_;
  const NullableBytes session =
      letter.session.is_null()
          ? letter.session
          : NullableBytes(letter.session.view().substr(0, kLoggedSessionBytesMax));
  last_ = fmt::format("topic={} session={} partition={} offset={} reason={}", topic,
                      json_bytes(session), source.to_string(), letter.record->offset.value(),
                      dead_letter_reason_name(letter.reason));
  if (!letter.cause.empty()) {
    error_ = plain_error_text(letter.cause).substr(0, kLoggedErrorBytesMax);
  }
  write_if_due();
}

void DeadLetterLog::write_if_due() {
  if (count_ > 0 && clock_.monotonic() >= quiet_until_) {
    quiet_until_ = clock_.monotonic() + kInterval;
    write();
  }
}

void DeadLetterLog::write() {
  if (const std::uint64_t count = std::exchange(count_, 0); count > 0) {
    WEIR_WARN("records were dead-lettered count={} {} error={}", count, last_, json_string(error_));
  }
}

}  // namespace weir::internal
