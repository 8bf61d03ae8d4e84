#include "operators/commit/redriven_letters.h"
#include "operators/session/dead_letter_reader.h"
#include "operators/session/redrive_sender.h"

#include <weir/operators/internal/retired_letters.h>
#include <weir/runtime/internal/history.h>

#include <utility>

namespace weir::internal {
namespace {

bool is_pending_letter(const StoredDeadLetter& letter) {
  return !letter.is_redriven && !letter.is_discarded;
}

}  // namespace

LetterTest outside_quarantine(DeadLetterFilter filter) {
  return [filter = std::move(filter)](const StoredDeadLetter& letter) {
    return filter.matches(letter) && !has_quarantine_ticket(letter);
  };
}

Status retire_dead_letters(Backend& log, const std::string& topic, const LetterTest& is_obsolete) {
  RedriveRoutes routes(log, RedriveTarget::kSource, {});
  RedriveSender sender(log, topic, routes);
  WEIR_TRY(sender.open());
  const auto retire = [&](const StoredDeadLetter& letter) {
    return is_pending_letter(letter) && is_obsolete(letter)
               ? sender.mark(letter.partition, letter.record.offset, record_checksum(letter.record),
                             kMarkDiscarded)
               : Status();
  };
  WEIR_TRY(sender.read({}, retire));
  return sender.flush();
}

Result<std::uint64_t> count_pending_letters(Backend& log, const std::string& topic,
                                            const LetterTest& is_obsolete) {
  std::uint64_t count = 0;
  const auto add = [&](const StoredDeadLetter& letter) {
    count += is_pending_letter(letter) && is_obsolete(letter) ? 1U : 0U;
    return Status();
  };
  WEIR_TRY(read_dead_letters(log, topic, {}, add));
  return count;
}

}  // namespace weir::internal
