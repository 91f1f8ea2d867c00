#include "gateway/api/batch_reads.hpp"

#include <utility>

namespace troupe::node::gateway {

namespace {

/// Of a shared request. Each reader has its own deadline too.
constexpr base::Duration shared_poll_timeout = std::chrono::seconds{10};

std::size_t bytes_of_page(const control::BatchResults& page) {
  constexpr std::size_t bytes_around_a_result = 64;
  std::size_t bytes = 0;
  for (const control::BatchResult& result : page.results) {
    bytes += bytes_around_a_result + result.reply.size() + result.why.size();
  }
  return bytes;
}

}  // namespace

void BatchReads::read(Call call, control::ReadBatch request, bool is_in_order, std::uint64_t ended,
                      Got got) {
  const base::Duration timeout = call.deadline - calls_.now();
  Reader reader{std::move(call), std::move(request), std::move(got), is_in_order, timeout};
  if (reader.request.from < ended) {
    read_page(std::move(reader));
  } else {
    poll_for_first(std::make_shared<Reader>(std::move(reader)));
  }
}

void BatchReads::ask(Call call, control::ReadBatch request, bool is_in_order,
                     std::function<void(Checked<control::BatchResults>)> answered) {
  if (!is_in_order) {
    calls_.ask(std::move(call), std::move(request), std::move(answered));
    return;
  }
  calls_.ask(std::move(call),
             control::ReadBatchInOrder{request.to, request.message, request.from, request.limit,
                                       request.waits, request.job},
             std::move(answered));
}

void BatchReads::poll_for_first(const std::shared_ptr<Reader>& reader) {
  control::ReadBatch request = reader->request;
  request.limit = 1;
  const std::tuple key{reader->call.name, reader->is_in_order,
                       std::string{base::as_text(base::to_wire(request))}};
  Call call = reader->call;
  if (reader->timeout < shared_poll_timeout) {
    run_after_(reader->timeout, [weak = std::weak_ptr{reader}] {
      if (const auto late = weak.lock()) {
        const actors::AskError error{actors::AskError::Kind::may_have_run, base::Outcome::expired,
                                     "no answer within the timeout"};
        std::exchange(late->got, nullptr)(problem_of(error, true));
      }
    });
    call.deadline = calls_.now() + shared_poll_timeout;
  }
  const auto poll = polls_.join(key, {this, reader});
  if (poll == nullptr) {
    return;
  }
  call.client = nullptr;  // the others still want it if this one goes
  call.is_answered = {poll, &poll->is_answered};
  ask(std::move(call), request, reader->is_in_order,
      [this, key, poll](Checked<control::BatchResults> answer) {
        const auto first =
            std::make_shared<const Checked<control::BatchResults>>(std::move(answer));
        for (auto& [owner, waiter] : polls_.finish(key, *poll)) {
          // Each reader goes on in its own thread.
          owner->run_after_({}, [own = owner, waiting = std::move(waiter), first] {
            if (waiting->got) {
              own->take_first(std::move(*waiting), *first);
            }
          });
        }
      });
}

void BatchReads::take_first(Reader reader, const Checked<control::BatchResults>& first) {
  if (!first.ok()) {
    reader.got(first.error());
    return;
  }
  const bool is_all = first->results.empty() || first->is_over || reader.request.limit == 1 ||
                      (!reader.is_in_order && first->next == first->status.ended());
  const std::size_t bytes = bytes_of_page(*first);
  if (is_all && bytes <= AnswerRoom::small_bytes_max) {
    reader.got(Page{*first, bytes});
  } else {
    read_page(std::move(reader));
  }
}

void BatchReads::read_page(Reader reader) {
  // A read in order that waits must stay empty if a retry has opened the batch again meanwhile.
  reader.request.waits = reader.request.waits && reader.is_in_order;
  const std::string name = reader.call.name;
  room_.book(name, [this, reader = std::move(reader)](AnswerRoom::Booking booking) mutable {
    if (reader.call.client != nullptr && !reader.call.client->is_open()) {
      reader.got(Problem{503, "cancelled", "the client has gone"});
      return;
    }
    reader.call.deadline = calls_.now() + reader.timeout;
    ask(std::move(reader.call), reader.request, reader.is_in_order,
        [booking = std::move(booking),
         got = std::move(reader.got)](Checked<control::BatchResults> page) mutable {
          if (!page.ok()) {
            got(page.error());
            return;
          }
          const std::size_t bytes = bytes_of_page(*page);
          booking->resize(bytes);
          got(Page{std::move(*page), bytes, std::move(booking)});
        });
  });
}

}  // namespace troupe::node::gateway
