#include "operators/task/exchange.h"

#include <weir/runtime/assert.h>
#include <weir/runtime/murmur2.h>

#include <algorithm>
#include <bit>
#include <numeric>
#include <tuple>
#include <utility>

namespace weir::internal {

void Exchange::Batch::append(Item item, ByteView item_bytes) {
  item.begin = static_cast<std::uint32_t>(bytes.size());
  bytes.append(item_bytes);
  items.push_back(item);
  lowest = std::min(lowest, item.stamp);
  highest = std::max(highest, item.stamp);
}

RecordView Exchange::Batch::record_of(const Item& item, Offset offset) const {
  const ByteView key(bytes.data() + item.begin, item.key_size);
  const ByteView value(key.data() + key.size(), item.value_size);
  return {item.has_key ? key : NullableBytes(), item.has_value ? value : NullableBytes(), offset,
          item.timestamp,
          HeadersView({value.data() + value.size(), item.headers_size}, item.header_count)};
}

Place Exchange::Batch::place_of(const Item& item) const {
  const std::size_t end = item.begin + item.key_size + item.value_size + item.headers_size;
  return {item.stamp, item.writer, item.is_untimed, item.has_origin ? &bytes[end] : nullptr};
}

ByteView Exchange::Batch::bytes_of(const Item& item) const {
  const std::size_t origin_size = item.has_origin ? 1 + place_of(item).origin().size() : 0;
  return ByteView(bytes).substr(item.begin,
                                item.key_size + item.value_size + item.headers_size + origin_size);
}

Exchange::Exchange(RecordSink& sink, SinkTopic topic, std::vector<std::unique_ptr<Reader>> readers,
                   const Options& options)
    : sink_(sink),
      topic_(topic),
      readers_(std::move(readers)),
      options_(options),
      deliveries_(readers_.size()) {
  if (options.combines_counts) {
    counts_ = std::make_unique<PartialCounts>(static_cast<PartialCounts::Target&>(*this));
  }
}

std::size_t Exchange::keys_max() const {
  std::size_t keys = SIZE_MAX;
  for (const auto& reader : readers_) {
    keys = std::min(keys, reader->partial_counts_max());
  }
  return keys;
}

void Exchange::begin_counting() {
  has_full_reader_ = false;
  is_counting_ =
      is_counting_ || (counts_ != nullptr && !has_refused_ && empty() && keys_max() != 0);
}

void Exchange::end_counting() {
  if (std::exchange(is_counting_, false)) {
    counts_->flush();
  }
  has_full_reader_ = false;
}

void Exchange::add_counts(std::span<const RecordView> counts) {
  const auto partitions = static_cast<std::int32_t>(readers_.size());
  count_runs_.resize(readers_.size());
  for (const RecordView& count : counts) {
    count_runs_[static_cast<std::size_t>(partition_for_key(count.key.view(), partitions).value())]
        .push_back(count);
  }
  for (std::size_t partition = 0; partition < count_runs_.size(); ++partition) {
    if (!count_runs_[partition].empty() &&
        !readers_[partition]->add_counts(count_runs_[partition])) {
      has_full_reader_ = true;
    }
    count_runs_[partition].clear();
  }
}

// A record that is accepted must also fit into the topic with the headers of its place.
bool Exchange::accepts_unusual(std::uint32_t partition, RecordRef record) {
  if (record.timestamp < 0 || readers_[partition]->is_future(record.timestamp)) {
    return false;
  }
  constexpr Place kLongest{{INT64_MAX, UINT64_MAX}, UINT32_MAX};
  static const std::string longest_origin(kOriginBytesMax, 'o');
  record.headers = with_order_headers(record.headers, record.timestamp, kLongest, longest_origin);
  return sink_.check(topic_, PartitionId(static_cast<std::int32_t>(partition)), record).ok();
}

// The result is valid until the next call.
HeadersView Exchange::with_order_headers(HeadersView headers, Timestamp timestamp,
                                         const Place& place, ByteView origin) {
  if (!options_.is_ordered) {
    return headers;
  }
  headers_.assign(headers.encoded());
  const std::uint32_t added = append_order_headers(place, origin, timestamp, headers_);
  return {headers_, headers.count() + added};
}

// A topic with writers of different types keeps the objects of the first.
const void* Exchange::copy(const WrittenObject& object, std::size_t value_bytes) {
  copier_ = copier_ == nullptr ? object.copier : copier_;
  if (object.copier != copier_) {
    return nullptr;
  }
  if (filling_.used_objects == filling_.objects.size()) {
    filling_.objects.emplace_back(copier_->create(), copier_->destroy);
  }
  void* const copy = filling_.objects[filling_.used_objects++].get();
  copier_->assign(object.value, copy);
  filling_.object_bytes += copier_->object_bytes + value_bytes;
  filling_.largest_value = std::max(filling_.largest_value, value_bytes);
  return copy;
}

void Exchange::add(std::uint32_t partition, const RecordRef& record, ByteView bytes,
                   const Order& order, const WrittenObject& object) {
  if (filling_.items.empty() && !delivered_.items.empty() && !is_delivering()) {
    clear(delivered_);
    std::swap(filling_, delivered_);  // its memory is in the CPU's cache
  }
  filling_.append({.stamp = order.place.stamp,
                   .timestamp = record.timestamp,
                   .object = object.value == nullptr ? nullptr : copy(object, record.value.size()),
                   .begin = 0,
                   .key_size = static_cast<std::uint32_t>(record.key.size()),
                   .value_size = static_cast<std::uint32_t>(record.value.size()),
                   .headers_size = static_cast<std::uint32_t>(record.headers.encoded().size()),
                   .header_count = record.headers.count(),
                   .writer = order.place.writer,
                   .partition = partition,
                   .has_key = !record.key.is_null(),
                   .has_value = !record.value.is_null(),
                   .has_origin = !order.origin.empty(),
                   .is_untimed = order.place.is_untimed},
                  bytes);
  if (!order.origin.empty()) {
    append_encoded_origin(order.origin, filling_.bytes);
  }
}

bool Exchange::is_delivering() const {
  return std::ranges::any_of(readers_, [](const auto& reader) { return reader->pending() != 0; });
}

// In time, each object would keep the memory of the largest value.
void Exchange::clear(Batch& batch) const {
  if (batch.objects.size() * batch.largest_value > options_.bytes_max) {
    batch.objects.clear();
    batch.largest_value = 0;
  }
  batch.bytes.clear();
  batch.items.clear();
  batch.lowest = kStampMax;
  batch.highest = kUnstamped;
  batch.used_objects = 0;
  batch.object_bytes = 0;
}

// Sets order_ as OrderedInput would sort the records. A counting sort into as many spans of time as
// there are records leaves few of them to compare.
void Exchange::sort(const Batch& batch) {
  const std::vector<Item>& items = batch.items;
  const auto precedes = [&](std::uint32_t a, std::uint32_t b) {
    const auto tie = [&](std::uint32_t i) {
      return std::tuple(batch.place_of(items[i]).origin(), items[i].writer, i);
    };
    return items[a].stamp != items[b].stamp ? items[a].stamp < items[b].stamp : tie(a) < tie(b);
  };
  order_.resize(items.size());
  std::iota(order_.begin(), order_.end(), 0U);
  if (!options_.is_ordered || std::ranges::is_sorted(order_, precedes)) {
    return;
  }
  const auto distance = [&](Stamp stamp) {
    return static_cast<std::uint64_t>(stamp.time - batch.lowest.time);
  };
  const auto shift = std::bit_width(distance(batch.highest) / (2 * items.size()));
  bucket_ends_.assign((distance(batch.highest) >> shift) + 2, 0);
  for (const Item& item : items) {
    ++bucket_ends_[(distance(item.stamp) >> shift) + 1];
  }
  std::partial_sum(bucket_ends_.begin(), bucket_ends_.end(), bucket_ends_.begin());
  for (std::uint32_t i = 0; i < items.size(); ++i) {
    order_[bucket_ends_[distance(items[i].stamp) >> shift]++] = i;
  }
  std::uint32_t begin = 0;
  for (const std::uint32_t end : bucket_ends_) {
    const std::span bucket = std::span(order_).subspan(begin, end - begin);
    if (bucket.size() > 1 && !std::ranges::is_sorted(bucket, precedes)) {
      std::ranges::sort(bucket, precedes);
    }
    begin = end;
  }
}

void Exchange::deliver(Stamp frontier) {
  if (filling_.lowest >= frontier) {
    return;
  }
  clear(delivered_);
  std::swap(filling_, delivered_);
  sort(delivered_);
  std::vector<Offset> next_offsets;
  for (std::size_t partition = 0; partition < readers_.size(); ++partition) {
    readers_[partition]->take_back();
    next_offsets.push_back(readers_[partition]->position());
    Delivery& delivery = deliveries_[partition];
    delivery.records.clear();
    delivery.places.clear();
    delivery.objects.clear();
    delivery.copier = copier_;
  }
  for (const std::uint32_t index : order_) {
    const Item& item = delivered_.items[index];
    if (item.stamp >= frontier) {
      filling_.append(item, delivered_.bytes_of(item));
      filling_.items.back().object = nullptr;
      continue;
    }
    Delivery& delivery = deliveries_[item.partition];
    const Offset offset = next_offsets[item.partition].plus(std::ssize(delivery.records));
    delivery.records.push_back(delivered_.record_of(item, offset));
    if (options_.is_ordered) {
      delivery.places.push_back(delivered_.place_of(item));
    }
    if (copier_ != nullptr) {
      delivery.objects.push_back(item.object);
    }
  }
  for (std::size_t partition = 0; partition < readers_.size(); ++partition) {
    if (!deliveries_[partition].records.empty()) {
      readers_[partition]->receive(deliveries_[partition]);
    }
  }
  charge_.set(std::max(charge_.bytes(), 3 * delivered_.size()));  // two batches and the deliveries
}

Status Exchange::send(std::size_t partition, const RecordView& record, const Place& place) {
  const RecordRef sent{record.key, record.value, record.timestamp,
                       with_order_headers(record.headers, record.timestamp, place, place.origin())};
  return sink_.send(topic_, PartitionId(static_cast<std::int32_t>(partition)), {&sent, 1});
}

Status Exchange::spill() {
  WEIR_ASSERT(!is_counting_);
  for (std::size_t partition = 0; partition < readers_.size(); ++partition) {
    const Delivery& delivery = deliveries_[partition];
    const std::size_t processed = delivery.records.size() - readers_[partition]->pending();
    readers_[partition]->take_back();
    for (std::size_t i = processed; i < delivery.records.size(); ++i) {
      WEIR_TRY(
          send(partition, delivery.records[i], options_.is_ordered ? delivery.places[i] : Place()));
    }
  }
  for (const Item& item : filling_.items) {
    WEIR_TRY(send(item.partition, filling_.record_of(item, kNoOffset), filling_.place_of(item)));
  }
  clear(filling_);
  return {};
}

}  // namespace weir::internal
