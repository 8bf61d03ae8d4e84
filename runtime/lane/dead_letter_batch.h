#pragma once

#include <weir/runtime/lanes.h>

#include <forward_list>
#include <span>
#include <string>
#include <utility>
#include <vector>

namespace weir::internal {

// Dead-letter records that own their bytes, because another thread may release the originals
// while they are being written.
class DeadLetterBatch {
 public:
  DeadLetterBatch() = default;
  DeadLetterBatch(const DeadLetterBatch&) = delete;
  DeadLetterBatch& operator=(const DeadLetterBatch&) = delete;

  void add(DeadLetter letter) {
    RecordView& record = records_.emplace_front(*letter.record);
    record.key = copy(record.key);
    record.value = copy(record.value);
    record.headers = headers_.emplace_front(record.headers).view();
    letter.record = &record;
    letter.session = copy(letter.session);
    letters_.push_back(std::move(letter));
  }
  std::span<const DeadLetter> letters() const { return letters_; }

 private:
  NullableBytes copy(NullableBytes bytes) {
    return bytes.is_null() ? bytes : NullableBytes(ByteView(bytes_.emplace_front(bytes.view())));
  }

  std::vector<DeadLetter> letters_;
  std::forward_list<RecordView> records_;
  std::forward_list<Headers> headers_;
  std::forward_list<std::string> bytes_;
};

}  // namespace weir::internal
