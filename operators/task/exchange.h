#pragma once

#include "operators/task/stamp.h"

#include <weir/operators/internal/partial_counts.h>
#include <weir/operators/internal/passed_objects.h>
#include <weir/runtime/backend.h>
#include <weir/runtime/memory_budget.h>

#include <cstddef>
#include <cstdint>
#include <memory>
#include <span>
#include <string>
#include <vector>

namespace weir::internal {

// Passes the records of one repartition topic from its writers to its readers in memory
// (docs/adr/0073-waves.md). It stands for the uncommitted end of the topic: spill() writes the
// records that no reader has processed to the topic, as their writers would have.
//
// Threading: confined to the thread that runs all those tasks.
// Bounds:    it refuses records beyond Options::bytes_max, and holds one delivery besides.
class Exchange final : private PartialCounts::Target {
 public:
  // The records of one partition. They are valid until the reader has processed or returned them.
  struct Delivery {
    RecordViews records;        // their offsets count from the reader's position
    std::vector<Place> places;  // empty unless the topic is ordered
    std::vector<const void*> objects;
    const ObjectCopier* copier = nullptr;  // null without objects
  };
  // The task input that reads one partition.
  class Reader {
   public:
    virtual ~Reader() = default;
    // The offset behind the partition's last record.
    virtual Offset position() const = 0;
    virtual bool is_future(Timestamp time) = 0;
    // Requires: pending() == 0.
    virtual void receive(const Delivery& delivery) = 0;
    // How many of those records it has yet to process.
    virtual std::size_t pending() const = 0;
    // Forgets the pending records.
    virtual void take_back() = 0;
    // For how many keys PartialCounts may wait; 0 if it takes none.
    virtual std::size_t partial_counts_max() const = 0;
    // Processes them at once. Returns false if it should get no more before the next wave.
    virtual bool add_counts(std::span<const RecordView> counts) = 0;
  };
  struct Options {
    bool is_ordered = false;
    std::size_t full_bytes = 0;  // see is_full()
    std::size_t bytes_max = 0;
    bool combines_counts = false;
  };
  // Of a record for an ordered topic.
  struct Order {
    Place place;
    ByteView origin;
  };

  // Borrows `sink`, which has opened the topic. `readers`: by partition.
  Exchange(RecordSink& sink, SinkTopic topic, std::vector<std::unique_ptr<Reader>> readers,
           const Options& options);

  // Records are not checked against the topic's limits up to this time.
  void set_now(Timestamp now) { now_ = now; }
  // False if the record needs the topic, whose answer to it may be an error. Call spill() then.
  bool accepts(std::uint32_t partition, const RecordRef& record) {
    has_refused_ = has_refused_ || filling_.size() > options_.bytes_max ||
                   (!is_usual(record) && !accepts_unusual(partition, record));
    return !has_refused_;
  }
  // Between these calls, records are added up by count() instead of kept. They cannot go to the topic
  // any more, so end_counting() gives them to the readers at once. Call it before their commit.
  void begin_counting();
  void end_counting();
  bool is_counting() const { return is_counting_; }
  enum class Counted : std::uint8_t { kNo, kWaiting, kProcessed };
  // A record that needs more than a count ends the counting, so that it follows the earlier ones.
  // Its key is a part of `text`.
  Counted count(const RecordRef& record, const std::string& text) {
    if (!is_usual(record) || !record.headers.empty() || record.key.is_null() ||
        record.value.is_null()) [[unlikely]] {
      end_counting();
      return Counted::kNo;
    }
    const auto begin = static_cast<std::size_t>(record.key.view().data() - text.data());
    return counts_->add(text, begin, record.key.size(), record.timestamp) ? Counted::kProcessed
                                                                          : Counted::kWaiting;
  }
  // `bytes` are the key, value and headers of `record`, one after the other.
  void add(std::uint32_t partition, const RecordRef& record, ByteView bytes, const Order& order,
           const WrittenObject& object);
  // Once it has refused a record, it refuses all.
  bool has_refused() const { return has_refused_; }
  // Its writers should let the readers run. Those of an ordered topic go on to the end of the wave.
  bool is_full() const {
    return has_full_reader_ || (!options_.is_ordered && filling_.size() > options_.full_bytes);
  }

  // The records that are not delivered: their size, and their stamps (kStampMax and kUnstamped if
  // there are none).
  std::size_t bytes() const { return filling_.size(); }
  Stamp lowest() const { return filling_.lowest; }
  Stamp highest() const { return filling_.highest; }
  // Whether a reader has records to process.
  bool is_delivering() const;
  bool empty() const { return filling_.items.empty() && !is_delivering(); }

  // Gives the readers the records below `frontier` in the order of their stamps, or else all records
  // in the order of add(). Requires: !is_delivering().
  void deliver(Stamp frontier = kStampMax);
  // Sends all unprocessed records to the topic. Errors: the sink's.
  // Requires: !is_counting(), and no reader is processing a record.
  Status spill();

 private:
  static constexpr std::size_t kUsualBytesMax = 1U << 10U;
  struct Item {
    Stamp stamp;
    Timestamp timestamp;
    const void* object;
    std::uint32_t begin;  // of its key, value, headers and encoded origin
    std::uint32_t key_size;
    std::uint32_t value_size;
    std::uint32_t headers_size;
    std::uint32_t header_count;
    std::uint32_t writer;
    std::uint32_t partition;
    bool has_key;
    bool has_value;
    bool has_origin;
    bool is_untimed;
  };
  // Its objects are reused, so that their strings and vectors keep their memory.
  struct Batch {
    std::string bytes;
    std::vector<Item> items;
    Stamp lowest = kStampMax;
    Stamp highest = kUnstamped;
    std::vector<std::unique_ptr<void, void (*)(void*)>> objects;
    std::size_t used_objects = 0;
    std::size_t object_bytes = 0;   // an estimate for the used ones
    std::size_t largest_value = 0;  // that an object has held

    std::size_t size() const { return bytes.size() + (items.size() * sizeof(Item)) + object_bytes; }
    void append(Item item, ByteView item_bytes);
    RecordView record_of(const Item& item, Offset offset) const;
    Place place_of(const Item& item) const;
    ByteView bytes_of(const Item& item) const;
  };

  bool is_usual(const RecordRef& record) const {
    return record.timestamp >= 0 && record.timestamp <= now_ &&
           record.key.size() + record.value.size() + record.headers.encoded().size() <
               kUsualBytesMax;
  }
  std::size_t keys_max() const override;
  void add_counts(std::span<const RecordView> counts) override;
  bool accepts_unusual(std::uint32_t partition, RecordRef record);
  HeadersView with_order_headers(HeadersView headers, Timestamp timestamp, const Place& place,
                                 ByteView origin);
  const void* copy(const WrittenObject& object, std::size_t value_bytes);
  void clear(Batch& batch) const;
  void sort(const Batch& batch);
  Status send(std::size_t partition, const RecordView& record, const Place& place);

  RecordSink& sink_;
  const SinkTopic topic_;
  const std::vector<std::unique_ptr<Reader>> readers_;
  const Options options_;
  Timestamp now_ = kNoTimestamp;
  bool has_refused_ = false;
  bool is_counting_ = false;
  bool has_full_reader_ = false;
  std::unique_ptr<PartialCounts> counts_;  // null unless Options::combines_counts
  const ObjectCopier* copier_ = nullptr;
  Batch filling_;
  Batch delivered_;
  std::vector<Delivery> deliveries_;     // by partition
  std::vector<RecordViews> count_runs_;  // likewise
  std::vector<std::uint32_t> order_;     // of the items
  std::vector<std::uint32_t> bucket_ends_;
  std::string headers_;
  MemoryCharge charge_{MemoryUse::kOrdering};
};

}  // namespace weir::internal
