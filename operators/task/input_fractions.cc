#include "operators/task/input_fractions.h"

#include "operators/task/byte_fields.h"

#include <algorithm>
#include <string_view>

namespace weir::internal {
namespace {

// The length of the name, the name, and the length of the value.
constexpr std::string_view kFractionHeaderStart = "\x06_wn\x08";

std::int32_t take_fraction_header(HeadersView& headers) {
  const ByteView all = headers.encoded();
  if (!all.starts_with(kFractionHeaderStart)) {
    return 0;
  }
  const auto nanos = load_be<std::int32_t>(all.data() + kFractionHeaderStart.size());
  if (nanos <= 0 || nanos > ExactTime::kNanosMax) {
    return 0;
  }
  headers = {all.substr(kFractionHeaderStart.size() + sizeof(nanos)), headers.count() - 1};
  return nanos;
}

}  // namespace

void append_fraction_header(std::int32_t nanos, std::string& headers) {
  headers.append(kFractionHeaderStart);
  append_number(nanos, headers);
}

ExactTime InputFractions::extracted_at(Offset offset) {
  while (!extracted_.empty() && extracted_.front().first < offset) {
    extracted_.pop_front();
  }
  return !extracted_.empty() && extracted_.front().first == offset ? extracted_.front().second
                                                                   : ExactTime();
}

// Each record has an entry unless its fraction is 0, so its distance from the first is a good guess.
std::int32_t InputFractions::find_nanos(const RecordView& record) const {
  const auto guess =
      static_cast<std::size_t>(record.offset.value() - extracted_.front().first.value());
  const auto found = guess < extracted_.size() && extracted_[guess].first == record.offset
                         ? extracted_.begin() + static_cast<std::ptrdiff_t>(guess)
                         : std::ranges::lower_bound(extracted_, record.offset, {}, &Entry::first);
  return found != extracted_.end() && found->first == record.offset
             ? found->second.at(record.timestamp).nanos
             : 0;
}

void InputFractions::restore(Flow& flow) {
  RecordContext& record = flow.record;
  record.exact = origin_ == Origin::kHeader
                     ? ExactTime{record.timestamp, take_fraction_header(record.headers)}
                     : extracted_at(record.offset);
  if (record.exact.nanos != 0) {
    warnings_.check(flow);
  }
}

void restore_fraction(InputFractions& fractions, Flow& flow) {
  fractions.restore(flow);
}

}  // namespace weir::internal
