#include "apps/lib/main/row_decoder.h"

#include "apps/lib/input/member_key.h"
#include "apps/lib/main/topic_records.h"

#include <weir/runtime/murmur2.h>
#include <weir/state/internal/packed_row.h>
#include <weir/state/internal/type_layout.h>
#include <weir/state/json_shape.h>

#include <algorithm>
#include <memory>
#include <utility>
#include <vector>

namespace weir::main_program {
namespace {

bool needs_probe(const internal::UserTopic& topic) {
  return topic.value_layout != "string" || topic.has_payload_time || topic.has_own_time_function;
}

bool has_converted_part(const state::TypeLayout& type) {
  // `version` also holds the arguments of a type that is nested too deeply to tell.
  return type.is("any", 0) || type.version.find('<') != std::string_view::npos ||
         std::ranges::any_of(type.arguments, has_converted_part);
}

// Whether it is JSON without a member that the program converts.
bool is_described(std::string_view layout) {
  const state::TypeLayout type = state::take_layout(layout);
  return type.is("json", 1) && !has_converted_part(type);
}

void set_time(InputLine& line, Result<internal::ExactTime> time) {
  if (time.ok()) {
    line.time = *time;
  } else {
    line.time_error = std::move(time).error();
  }
}

void take_time(InputLine& line, const internal::TimestampExtractor& time, const void* object) {
  static const RecordContext no_context{};
  try {
    line.time = time.time_of(nullptr, object, no_context);
  } catch (...) {
    line.time_error = internal::current_function_error();
  }
}

// The objects that the rows of a batch are decoded into. They keep their memory for the next batch.
//
// Bounds: the longest rows that the objects have held are at most four times as long as a batch.
class RowObjects {
 public:
  explicit RowObjects(const internal::RowType& type) : type_(type) {}

  // The same object, until keep() is called.
  void* next(std::size_t text_bytes) {
    if (kept_ == slots_.size()) {
      slots_.push_back({{type_.create(), type_.destroy}});
    }
    Slot& slot = slots_[kept_];
    batch_bytes_ += text_bytes;
    held_bytes_ += text_bytes - std::min(text_bytes, slot.longest);
    slot.longest = std::max(text_bytes, slot.longest);
    return slot.object.get();
  }
  void keep() { ++kept_; }
  void clear() {
    if (held_bytes_ > 3 * batch_bytes_) {
      slots_.clear();
      held_bytes_ = 0;
    }
    kept_ = batch_bytes_ = 0;
  }

 private:
  struct Slot {
    std::unique_ptr<void, void (*)(void*)> object;
    std::size_t longest = 0;
  };

  const internal::RowType& type_;
  std::vector<Slot> slots_;
  std::size_t kept_ = 0;
  std::size_t batch_bytes_ = 0;
  std::size_t held_bytes_ = 0;
};

}  // namespace

class RowDecoder::Batch final : public cli::BatchDecoder {
 public:
  Batch(const RowDecoder& owner, Take take)
      : owner_(owner),
        topic_(owner.options_.topic),
        take_(std::move(take)),
        probe_(owner.probes_in_turn_ ? nullptr : owner.probe_),
        objects_(topic_.row_type),
        key_member_{owner.options_.source.key_member} {}

  void clear() override {
    lines_.clear();
    objects_.clear();
    bytes_.clear();
    delivered_ = delivered_bytes_ = 0;
  }

  void add(const Result<std::string_view>& value, std::uint64_t number) override {
    InputLine& line = lines_.emplace_back();
    line.line = number;
    if (!value.ok()) {
      line.problem = value.error();
    } else if (owner_.reads_rows_ && !owner_.probes_in_turn_) {
      void* const object = objects_.next(value->size());
      line.time_error =
          internal::read_json_row(*value, *type_.shape, type_.row_in(object), key_member_);
      if (add_key(line, *value, key_member_.json)) {
        line.time_error.ok() ? add_row(line, object) : add_text(line);
      }
    } else if (owner_.schema_ ? add_converted(line, *value) : add_key(line, *value, {})) {
      if (probe_) {
        set_time(line, probe_({line.key, line.value, Offset(0), 0, {}}, owner_.partition_,
                              owner_.serdes_));
      }
      add_text(line);
    }
  }

  bool add_plain(std::string_view json, std::uint64_t number) override {
    void* const object = owner_.reads_rows_ ? objects_.next(json.size()) : nullptr;
    if (object == nullptr ||
        !internal::read_plain_json(json, *type_.shape, type_.row_in(object), key_member_)) {
      return false;
    }
    InputLine& line = lines_.emplace_back();
    line.line = number;
    if (add_key(line, json, key_member_.json)) {
      add_row(line, object);
    }
    return true;
  }

  bool add_cells(std::string_view row, cli::CellMembers& members, std::uint64_t number) override {
    if (!owner_.reads_rows_ || !topic_.has_packed_rows || !key_member_.name.empty() ||
        owner_.probes_in_turn_ || owner_.has_own_key_) {
      return false;
    }
    void* const object = objects_.next(row.size());
    if (!members.store(row, *type_.shape, type_.row_in(object))) {
      return false;
    }
    InputLine& line = lines_.emplace_back();
    line.line = number;
    add_row(line, object);
    return true;
  }

  // `bytes_` has moved as it grew, so until now only the sizes of keys and values were valid.
  Status deliver(std::uint64_t end_line) override {
    const auto next_bytes = [this](std::size_t size) {
      return ByteView(bytes_.data() + std::exchange(delivered_bytes_, delivered_bytes_ + size),
                      size);
    };
    const std::size_t first = delivered_;
    for (; delivered_ < lines_.size() && lines_[delivered_].line < end_line; ++delivered_) {
      if (InputLine& line = lines_[delivered_]; line.problem.ok()) {
        line.key = line.key.is_null() ? line.key : next_bytes(line.key.size());
        line.value = next_bytes(line.value.size());
        prefetch(line.object);
      }
    }
    return take_(std::span(lines_).subspan(first, delivered_ - first));
  }

 private:
  // Another core has decoded it, and the timestamp function would wait for each object in turn.
  void prefetch(const void* object) const {
    constexpr std::size_t kLineBytes = 64;
    const std::size_t bytes =
        object == nullptr ? 0 : std::min<std::size_t>(type_.shape->footprint, 4 * kLineBytes);
    for (std::size_t end = bytes; end > 0; end -= std::min(end, kLineBytes)) {
      __builtin_prefetch(static_cast<const char*>(object) + end - 1);
    }
  }

  // `member` is the JSON of the key, if the reader of the row has found it.
  bool add_key(InputLine& line, std::string_view text, std::string_view member) {
    line.value = text;
    if (key_member_.name.empty()) {
      return true;
    }
    if (member.empty()) {
      owner_.read_key(line, key_);
    } else if (Result<NullableBytes> key = cli::key_of_json(member, topic_.key_layout, key_);
               key.ok()) {
      line.key = *key;
    } else {
      line.problem = std::move(key).error();
    }
    bytes_ += line.key.view_or_empty();
    return line.problem.ok();
  }
  // A file can omit a field that has its default, so the key comes from the converted value.
  bool add_converted(InputLine& line, std::string_view json) {
    converted_.clear();
    json_.clear();
    line.problem = owner_.schema_->from_json(json, converted_);
    if (line.problem.ok() && !key_member_.name.empty()) {
      line.problem = owner_.schema_->to_json(converted_, json_);
    }
    if (!line.problem.ok() || !add_key(line, json_, {})) {
      return false;
    }
    line.value = converted_;
    return true;
  }
  void add_text(const InputLine& line) { bytes_ += line.value; }

  void add_row(InputLine& line, void* object) {
    if (owner_.keeps_objects_) {
      line.object = object;
      objects_.keep();
    } else if (topic_.row_time.is_member) {
      take_time(line, topic_.row_time, object);
    }
    if (!topic_.has_packed_rows) {
      add_text(line);
      return;
    }
    const std::size_t begin = bytes_.size();
    internal::pack_row(*type_.shape, type_.row_in(object), bytes_);
    line.value = {bytes_.data() + begin, bytes_.size() - begin};
    key_.clear();
    if (const auto& [key_of, partitions] = owner_.options_.partitioning;
        key_of && key_of(object, key_)) {
      line.partition = static_cast<std::uint32_t>(partition_for_key(key_, partitions).value());
    }
  }

  const RowDecoder& owner_;
  const internal::UserTopic& topic_;
  const internal::RowType& type_ = topic_.row_type;
  const Take take_;
  const internal::RecordProbe probe_;
  RowObjects objects_;
  internal::WantedMember key_member_;
  std::vector<InputLine> lines_;
  std::string bytes_;  // the key and the value of each line without a problem
  std::string key_;
  std::string converted_;
  std::string json_;
  std::size_t delivered_ = 0;
  std::size_t delivered_bytes_ = 0;
};

RowDecoder::RowDecoder(const Options& options)
    : options_(options),
      partition_{{options.source.file.topic, PartitionId(0)}},
      schema_(internal::CompiledSchema::of(options.topic.value_layout)),
      serdes_(has_registry_serde(options.topic) ? nullptr : &options.serdes),
      is_described_(options.topic.has_packed_rows || is_described(options.topic.value_layout)),
      reads_rows_(is_described_ && options.topic.row_type.shape != nullptr),
      keeps_objects_(reads_rows_ && options.topic.has_own_time_function &&
                     !options.topic.row_time.takes_key),
      has_own_key_(options.source.has_own_key()),
      probe_(needs_probe(options.topic) ? options.topic.probe : nullptr),
      probes_in_turn_(reads_rows_ ? options.topic.has_own_time_function && !keeps_objects_
                                  : options.topic.has_own_time_function || has_own_key_ ||
                                        (!is_described_ && options.threads == 1)),
      time_(options.topic.row_time) {}

cli::RecordType RowDecoder::record_type() const {
  const internal::UserTopic& topic = options_.topic;
  if (schema_.has_value()) {
    return {"json",
            options_.source.key_member,
            topic.key_layout,
            {schema_->format, schema_->fields, {}}};
  }
  return {internal::json_reading_layout(topic.value_layout, topic.row_type.shape),
          options_.source.key_member, topic.key_layout};
}

cli::Decoding RowDecoder::decoding(Take take) const {
  const std::size_t decoders = is_described_ || probes_in_turn_ ? SIZE_MAX : options_.threads;
  return {.make_decoder = [this,
                           kept = std::move(take)] { return std::make_unique<Batch>(*this, kept); },
          .decoders_max = probe_ ? decoders : 1,
          .object_bytes = keeps_objects_ ? options_.topic.row_type.shape->footprint : 0};
}

bool RowDecoder::read_key(InputLine& line, std::string& key) const {
  Result<std::optional<std::string>> read = options_.source.file.key_of(line.value);
  if (!read.ok()) {
    line.problem = std::move(read).error();
  } else if (std::optional<std::string>& bytes = *read) {
    key = std::move(*bytes);
    line.key = ByteView(key);
  }
  return line.problem.ok();
}

void RowDecoder::finish(InputLine& line, Offset offset, Timestamp timestamp) {
  if (has_own_key_ && !read_key(line, key_)) {
    return;
  }
  if (line.object != nullptr) {
    take_time(line, time_, line.object);
  } else if (probes_in_turn_ && probe_ && line.time_error.ok()) {
    set_time(line, probe_({line.key, line.value, offset, timestamp, {}}, partition_, serdes_));
  }
}

}  // namespace weir::main_program
