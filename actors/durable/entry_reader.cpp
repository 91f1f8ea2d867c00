#include "actors/durable/entry_reader.hpp"

#include <utility>

namespace troupe::actors {

namespace {

constexpr base::Duration failed_read_pause = std::chrono::milliseconds{200};

}  // namespace

void EntryReader::read_page(const std::shared_ptr<const Read>& read, const std::string& from) {
  base::StateStore::EntryQuery query{std::string{context_.owner.label()}, read->prefix, from};
  query.count_max = read->is_one_key ? 1 : read->page_size;
  context_.committer.store()->read_entries(
      std::move(query),
      [this, read, from, round = round_, port = context_.owner.port()](Page page) {
        port.post(InTurn::always, [this, read, from, round, page = std::move(page)] {
          if (round == round_) {
            on_page(read, from, page);
          }
        });
      });
}

void EntryReader::on_page(const std::shared_ptr<const Read>& read, const std::string& from,
                          const Page& page) {
  if (!page.ok() && page.error().code != base::Errc::malformed &&
      page.error().code != base::Errc::not_found) {
    context_.owner.set_timer(failed_read_pause, InTurn::always, [this, read, from, round = round_] {
      if (round == round_) {
        read_page(read, from);
      }
    });
    return;
  }
  // To go on without an entry could mean to handle a message twice (G15).
  if (!page.ok()) {
    context_.committer.lose(page.error());
    return;
  }
  for (const auto& [key, entry] : page->state.entries) {
    if (read->is_one_key && key != read->prefix) {
      continue;
    }
    if (const base::Result<void> taken = read->take(key, entry); !taken.ok()) {
      context_.committer.lose(taken.error());
      return;
    }
  }
  if (!read->is_one_key && !page->next.empty() && !(read->is_enough && read->is_enough())) {
    read_page(read, page->next);
  } else if (const base::Result<void> ended = read->then(); ended.ok()) {
    context_.committer.go_on();
  } else {
    context_.committer.lose(ended.error());
  }
}

}  // namespace troupe::actors
