#pragma once

#include <weir/operators/internal/flow.h>

#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <utility>

// Interfaces through which compiled operators handle objects of the user's types. Each pointer
// refers to a plain (not optional) object; a null pointer is a null key or value.

namespace weir::internal {

class ErasedSerde {
 public:
  virtual ~ErasedSerde() = default;
  // The object and the bytes are valid until the next call of the same function.
  virtual Result<const void*> read(ByteView bytes) = 0;
  virtual ByteView write(const void* object) = 0;
  // As in SourceValue.
  virtual const void* type() const = 0;
  // For a user's topic.
  virtual bool has_context() const = 0;
  virtual Result<const void*> read(ByteView bytes, SerdeContext* context) = 0;
  virtual Status append(const void* object, std::string& out, SerdeContext* context) = 0;
};
using SerdeFactory = std::unique_ptr<ErasedSerde> (*)();

template <class T>
class ErasedSerdeOf final : public ErasedSerde {
 public:
  Result<const void*> read(ByteView bytes) override { return read(bytes, nullptr); }
  Result<const void*> read(ByteView bytes, SerdeContext* context) override {
    WEIR_TRY(reread_field(bytes, object_, context));
    return static_cast<const void*>(&*object_);
  }
  const void* type() const override { return &kTypeTag<T>; }
  bool has_context() const override { return ContextSerdeable<T>; }
  ByteView write(const void* object) override {
    bytes_.clear();
    Serde<T>::write(*static_cast<const T*>(object), bytes_);
    return bytes_;
  }
  Status append(const void* object, std::string& out, SerdeContext* context) override {
    return write_field(*static_cast<const T*>(object), out, context);
  }

 private:
  std::optional<T> object_;
  std::string bytes_;
};

// Null if T has no serde.
template <class T>
SerdeFactory serde_factory() {
  if constexpr (Serdeable<T>) {
    return [] { return std::unique_ptr<ErasedSerde>(new ErasedSerdeOf<T>); };
  } else {
    return nullptr;
  }
}

// A user's function of a key and one or two values.
class ErasedFunction {
 public:
  virtual ~ErasedFunction() = default;
  // The result is valid until the next call and may be moved from. May throw.
  virtual void* invoke(const void* key, const void* first, const void* second,
                       const Flow& flow) = 0;
};

template <class R>
class ErasedFunctionOf : public ErasedFunction {
 protected:
  template <class Returned>
  void* keep(Returned&& returned) {
    if constexpr (kIsOptional<std::remove_cvref_t<Returned>>) {
      return returned.has_value() ? &result_.emplace(*std::forward<Returned>(returned)) : nullptr;
    } else {
      return &result_.emplace(std::forward<Returned>(returned));
    }
  }

 private:
  std::optional<R> result_;
};

// A record of a stream or a change of a table.
struct ErasedRecord {
  const void* key = nullptr;
  const void* value = nullptr;
  const void* old_value = nullptr;
};
using ErasedReceiver = std::function<void(const ErasedRecord&, Flow&)>;

class ErasedEmitter {
 public:
  virtual ~ErasedEmitter() = default;
  // May move from the values.
  virtual void forward(const void* key, void* value, void* old_value, Flow& flow) = 0;
};

// The factory of an Operator::kMapTable, whose rows a join can compute from those of its parent.
class MappedTableFactory : public NodeFactory {
 public:
  virtual SerdeFactory input_serde() const = 0;
  virtual std::unique_ptr<ErasedFunction> make_function(const NodeSite& site) const = 0;
};

}  // namespace weir::internal
