#!/bin/sh
# media.cpp without a compiler: three pools of commands split a film, encode its parts and join them.
# All nodes share the film's folder, and have ffmpeg and troupe in their PATH.
#   troupe dev --pool 'split=./media.sh split {film}' --pool 'encode=./media.sh encode {part}' \
#     --pool 'join=./media.sh join {film}'
#   troupe work submit split Run '{"film": "/films/7.mp4"}' --id film-7/split
#   troupe work cancel --prefix film-7/    # stops it at any stage
set -eu

ffmpeg() { command ffmpeg -nostdin -v error -y "$@"; }
# submit POOL FLAGS…: one job for each line. TROUPE_SERVER leads to the node of this command.
submit() {
  pool=$1 && shift
  troupe work submit "$pool" Run --each-line --input-format lines \
    --attempts 4 --attempt-timeout 10m "$@" >&2
}

# Two attempts of a job may overlap, so each one writes files of its own. Its output is its reply.
case $1 in
  split)
    mkdir -p "$2.parts"
    draft=$(mktemp -d "$2.parts/split-XXXXXX")
    ffmpeg -i "$2" -c copy -f segment -reset_timestamps 1 "$draft/%05d.mp4"
    for file in "$draft"/*.mp4; do
      mv "$file" "$2.parts/"
      printf '%s\n' "$2.parts/${file##*/}"
    done >"$draft/parts"
    # Each attempt submits the same ids and messages, so a repeat adds nothing.
    submit encode --id "$TROUPE_JOB_ID/parts" <"$draft/parts"
    printf '%s\n' "$2" | submit join --id "$TROUPE_JOB_ID/join" --after "$TROUPE_JOB_ID/parts"
    printf %s "$TROUPE_JOB_ID/join"
    ;;
  encode)
    encoded=$(mktemp "$2.XXXXXX.mkv")
    ffmpeg -i "$2" -c:v mpeg4 "$encoded"
    echo "${encoded##*/}"
    ;;
  join)
    draft=$(mktemp "$2.parts/join-XXXXXX")
    troupe work results --raw "${TROUPE_JOB_ID%/join/0}/parts" >"$draft"
    sed 's/^/file /' "$draft" >"$draft.txt"
    ffmpeg -f concat -i "$draft.txt" -c copy "$draft.mkv"
    mv "$draft.mkv" "$2.mkv"
    printf %s "$2.mkv"
    ;;
  *)
    echo "usage: media.sh split FILM | encode PART | join FILM" >&2
    exit 64
    ;;
esac
