#pragma once

#include <weir/state/json_shape.h>

#include <array>
#include <atomic>
#include <cstddef>
#include <cstdint>
#include <cstring>
#include <string>
#include <string_view>

// A label is the text between two values of an object, such as `,"price":`. The reader and the
// writer handle it as a whole, and reach the most common members without a call.

namespace weir::internal {

template <class Word>
Word word_at(const char* at) {
  Word word = 0;
  std::memcpy(&word, at, sizeof(word));
  return word;
}

// How to reach the member that follows a label.
struct JsonTarget {
  enum class Kind : std::uint8_t {
    kInt64,   // at `offset`
    kString,  // at `offset`
    kPlaced,  // of another type, at `offset`
    kOther,   // through `member`
    kNone,    // the type has no such member
  };

  // `member` may be null. `object` is any object of the type.
  static JsonTarget of(const JsonMember* member, void* object);
  void* in(void* object) const { return static_cast<char*>(object) + offset; }

  Kind kind = Kind::kNone;
  std::ptrdiff_t offset = 0;
  const JsonMember* member = nullptr;
  const JsonShape* shape = nullptr;  // that of `member`, if it is at `offset`
};

// A label that the writer writes. The first of an object starts with the brace.
struct JsonWrittenLabel {
  static constexpr std::size_t kBytesMax = 32;

  std::array<char, kBytesMax> text = {};
  std::size_t size = 0;  // 0 if it does not fit; the target is then kOther
  JsonTarget target;
};

const JsonWrittenLabel* make_written_labels(const JsonShape& shape, void* object);

// One for each member of an object's shape.
inline const JsonWrittenLabel* written_labels_of(const JsonShape& shape, void* object) {
  const JsonWrittenLabel* const labels = shape.labels->written.load(std::memory_order_acquire);
  return labels != nullptr ? labels : make_written_labels(shape, object);
}

// A label that the reader has met. Those of a type form a trie, in which a path lists the members
// of a document. Producers keep the order of their members, so a document usually follows a path
// that is already there, and its names need neither be scanned nor looked up.
//
// Bounds:    kLabelsMax for each type, which are never freed, and kAlternativesMax after each
//            label. The reader scans the rest of a document that leaves the trie.
// Threading: a label is immutable once it is linked, and a link is set only once.
class JsonReadLabel {
 public:
  using Link = std::atomic<JsonReadLabel*>;
  static constexpr std::uint32_t kLabelsMax = 256;
  static constexpr int kAlternativesMax = 4;
  static constexpr std::size_t kBytesMax = 128;

  // The label of `link` that the text starts with; null if there is none.
  [[gnu::always_inline]] static JsonReadLabel* find(const Link& link, const char* at,
                                                    const char* end) {
    JsonReadLabel* label = link.load(std::memory_order_acquire);
    while (label != nullptr && !label->is_at(at, end)) [[unlikely]] {
      label = label->alternative_.load(std::memory_order_acquire);
    }
    return label;
  }
  // Adds a label after `previous`, or a first one if that is null, unless a bound is reached.
  // Requires: `text` is valid there, and names `member`.
  static void learn(const JsonShape& shape, JsonReadLabel* previous, std::string_view text,
                    const JsonMember* member, void* object);
  // A bit for each member that no label up to `label`, which may be null, names.
  // Requires: fewer than 64 members.
  static std::uint64_t missing_after(const JsonReadLabel* label, const JsonShape& shape) {
    return label != nullptr ? label->missing_ : (std::uint64_t{1} << shape.members.size()) - 1;
  }

  // Whether a label up to `label`, which may be null, names no member of the type.
  static bool has_unknown_after(const JsonReadLabel* label) {
    return label != nullptr && label->has_unknown_;
  }

  std::size_t size() const { return text_.size(); }
  std::string_view name() const { return name_; }
  const JsonTarget& target() const { return target_; }
  const Link& next() const { return next_; }

 private:
  using Word = std::uint64_t;

  JsonReadLabel(std::string_view text, const JsonTarget& target, std::uint64_t missing);

  // Compares the first and the last word, which overlap in most labels. It misses a label that
  // starts within the last word of the document.
  [[gnu::always_inline]] bool is_at(const char* at, const char* end) const {
    if (static_cast<std::size_t>(end - at) < tail_at_ + sizeof(Word) ||
        (((word_at<Word>(at) ^ head_) | (word_at<Word>(at + tail_at_) ^ tail_)) & mask_) != 0) {
      return false;
    }
    for (std::size_t middle = sizeof(Word); middle < tail_at_; middle += sizeof(Word)) {
      if (word_at<Word>(at + middle) != word_at<Word>(text_.data() + middle)) {
        return false;
      }
    }
    return true;
  }

  Word head_ = 0;
  Word tail_ = 0;
  Word mask_ = 0;  // the bytes of a word that belong to the label
  std::size_t tail_at_ = 0;
  Link next_ = nullptr;
  JsonTarget target_;
  std::string text_;
  std::string_view name_;  // within the text
  Link alternative_ = nullptr;
  std::uint64_t missing_ = 0;
  bool has_unknown_ = false;
};

}  // namespace weir::internal
