#include "state/serde/json_labels.h"

#include "state/serde/json_scan.h"

#include <weir/runtime/json_text.h>

#include <algorithm>
#include <memory>

namespace weir::internal {

JsonTarget JsonTarget::of(const JsonMember* member, void* object) {
  if (member == nullptr) {
    return {};
  }
  const JsonShape& shape = member->shape();
  const bool is_number = shape.kind == JsonShape::Kind::kInteger ||
                         (shape.kind == JsonShape::Kind::kTime && !is_json_time_text(shape));
  const bool is_int64 = is_number && is_json_int64(shape);
  if (!member->has_fixed_offset) {
    return {Kind::kOther, 0, member};
  }
  const Kind other = shape.kind == JsonShape::Kind::kString ? Kind::kString : Kind::kPlaced;
  return {is_int64 ? Kind::kInt64 : other,
          static_cast<char*>(member->locate(object)) - static_cast<char*>(object), member, &shape};
}

const JsonWrittenLabel* make_written_labels(const JsonShape& shape, void* object) {
  auto labels = std::make_unique<JsonWrittenLabel[]>(shape.members.size());
  for (std::size_t i = 0; i < shape.members.size(); ++i) {
    const JsonMember& member = shape.members[i];
    const std::string text =
        std::string(i == 0 ? "{" : ",").append(json_string(member.name)).append(":");
    if (text.size() <= JsonWrittenLabel::kBytesMax) {
      labels[i].size = text.copy(labels[i].text.data(), text.size());
      labels[i].target = JsonTarget::of(&member, object);
    } else {
      labels[i].target = {JsonTarget::Kind::kOther, 0, &member};
    }
  }
  const JsonWrittenLabel* earlier = nullptr;
  return shape.labels->written.compare_exchange_strong(earlier, labels.get()) ? labels.release()
                                                                              : earlier;
}

JsonReadLabel::JsonReadLabel(std::string_view text, const JsonTarget& target, std::uint64_t missing)
    : target_(target), text_(text), missing_(missing) {
  const std::size_t name_at = text.find('"') + 1;
  name_ = std::string_view(text_).substr(name_at, text.rfind('"') - name_at);
  const std::size_t covered = std::min(text.size(), sizeof(Word));
  tail_at_ = text.size() - covered;
  std::memcpy(&head_, text.data(), covered);
  std::memcpy(&tail_, text.data() + tail_at_, covered);
  std::memset(&mask_, 0xff, covered);
}

void JsonReadLabel::learn(const JsonShape& shape, JsonReadLabel* previous, std::string_view text,
                          const JsonMember* member, void* object) {
  JsonLabels& labels = *shape.labels;
  if (text.size() > kBytesMax || labels.read_count.load(std::memory_order_relaxed) >= kLabelsMax) {
    return;
  }
  Link* link = previous != nullptr ? &previous->next_ : &labels.read;
  int alternatives = 0;
  for (JsonReadLabel* other = link->load(); other != nullptr; other = link->load()) {
    if (other->text_ == text || ++alternatives == kAlternativesMax) {
      return;
    }
    link = &other->alternative_;
  }
  const std::uint64_t named =
      member == nullptr ? 0 : std::uint64_t{1} << (member - shape.members.data());
  std::unique_ptr<JsonReadLabel> label(new JsonReadLabel(text, JsonTarget::of(member, object),
                                                         missing_after(previous, shape) & ~named));
  label->has_unknown_ = member == nullptr || has_unknown_after(previous);
  if (JsonReadLabel* none = nullptr; link->compare_exchange_strong(none, label.get())) {
    [[maybe_unused]] const JsonReadLabel* const linked = label.release();
    labels.read_count.fetch_add(1, std::memory_order_relaxed);
  }
}

}  // namespace weir::internal
