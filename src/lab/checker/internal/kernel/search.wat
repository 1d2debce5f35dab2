;; Searches many states breadth first. Kernel.ts describes the memory. actions.wat and systems.wat are the other parts
;; of this module: each expands a state of one kind of model.
(import "js" "memory" (memory 1))
;; The set of visited states (Visited.ts): `add` returns 0 for a known state, 1 for a new one, and 2 without room.
(import "js" "add" (func $add (param i32 i32) (result i32)))
(import "js" "peek" (func $peek (param i32 i32) (result i32)))
;; Returns the answer to a question (Answers.ts). Takes the question, its key, and the state.
(import "js" "learn" (func $learn (param i32 i32 i32 i32) (result i32)))
;; Throws, because the state does not fit into the memory of the kernel.
(import "js" "giveUp" (func $giveUp))
;; Shows the judge a state that no step leaves.
(import "js" "ended" (func $ended (param i32)))

;; the answer without an effect
(global $nothing i32 (i32.const 8))

(global $isSystem (export "isSystem") (mut i32) (i32.const 0))
;; whether the judge wants to see the states that no step leaves
(global $judgesEnds (export "judgesEnds") (mut i32) (i32.const 0))
;; of the current state: the edges that leave the boundary, minus the faults
(global $exits (mut i32) (i32.const 0))
;; the waiting states of one chunk, and how many of them may be expanded
(global $state (export "state") (mut i32) (i32.const 0))
(global $end (export "end") (mut i32) (i32.const 0))
(global $left (export "left") (mut i32) (i32.const 0))
(global $edges (export "edges") (mut i32) (i32.const 0))
;; the room for successors, and those that must still be looked up
(global $successors (export "successors") (mut i32) (i32.const 0))
(global $successorsEnd (export "successorsEnd") (mut i32) (i32.const 0))
(global $next (export "next") (mut i32) (i32.const 0))
(global $out (export "out") (mut i32) (i32.const 0))
;; the successors that were found a short time ago
(global $recent (export "recent") (mut i32) (i32.const 0))
(global $recentMask (export "recentMask") (mut i32) (i32.const 0))
;; where the next new state and the path to it are written
(global $number (export "number") (mut i32) (i32.const 0))
(global $tail (export "tail") (mut i32) (i32.const 0))
(global $tailEnd (export "tailEnd") (mut i32) (i32.const 0))
(global $parents (export "parents") (mut i32) (i32.const 0))
(global $events (export "events") (mut i32) (i32.const 0))
(global $eventBits (export "eventBits") (mut i32) (i32.const 0))
(global $warmed (mut i32) (i32.const 0))

;; Expands states and looks up their successors, about 256 at a time. Returns what $settle returns. An expansion
;; changes $out and $edges last, so an error leaves them as they were before its state.
(func (export "search") (result i32)
  (local $result i32) (local $first i32)
  (loop $nextStates
    (local.set $result (call $settle))
    (if (local.get $result) (then (return (local.get $result))))
    (global.set $next (global.get $successors))
    (global.set $out (global.get $successors))
    (global.set $draft (global.get $drafts))
    (loop $nextState
      (if (i32.and (i32.lt_u (global.get $state) (global.get $end)) (i32.ne (global.get $left) (i32.const 0))) (then
        (local.set $first (global.get $out))
        (if (global.get $isSystem)
          (then (call $expandSystem (global.get $state)))
          (else (call $expandActions (global.get $state))))
        (if (global.get $judgesEnds) (then (call $judgeEnd (local.get $first))))
        (global.set $state (i32.add (global.get $state) (i32.load16_u offset=12 (global.get $state))))
        (global.set $state (i32.and (i32.add (global.get $state) (i32.const 3)) (i32.const -4)))
        (global.set $left (i32.sub (global.get $left) (i32.const 1)))
        (br_if $nextState (i32.and
          (i32.lt_u (i32.sub (global.get $out) (global.get $successors)) (i32.const 6144))
          (i32.lt_u (i32.sub (global.get $draft) (global.get $drafts)) (i32.const 16384)))))))
    (if (i32.ne (global.get $out) (global.get $successors)) (then (call $thin) (br $nextStates)))
    (br_if $nextStates
      (i32.and (i32.lt_u (global.get $state) (global.get $end)) (i32.ne (global.get $left) (i32.const 0)))))
  (i32.const 0))

;; Calls $ended if all successors from $at on are the state itself or faults.
(func $judgeEnd (param $at i32)
  (local $exits i32)
  (local.set $exits (global.get $exits))
  (loop $nextSuccessor
    (if (i32.lt_u (local.get $at) (global.get $out)) (then
      (local.set $exits
        (i32.add (local.get $exits) (i64.ne (i64.load (local.get $at)) (i64.load offset=4 (global.get $state)))))
      (if (i32.gt_s (local.get $exits) (i32.const 0)) (then (return)))
      (local.set $at (i32.add (local.get $at) (i32.const 24)))
      (br $nextSuccessor))))
  (if (i32.eqz (local.get $exits)) (then (call $ended (global.get $state)))))

;; Leaves out the successors that were found a short time ago.
(func $thin
  (local $from i32) (local $to i32) (local $end i32) (local $entry i32) (local $print i64)
  (local.set $end (global.get $out))
  (local.set $from (global.get $successors))
  (loop $nextEntry
    (local.set $print (i64.load (local.get $from)))
    (local.set $entry (i32.add (global.get $recent) (i32.and (i32.load (local.get $from)) (global.get $recentMask))))
    (i32.store offset=20 (local.get $from) (i64.ne (i64.load (local.get $entry)) (local.get $print)))
    (i64.store (local.get $entry) (local.get $print))
    (br_if $nextEntry (i32.lt_u (local.tee $from (i32.add (local.get $from) (i32.const 24))) (local.get $end))))
  (local.set $from (local.tee $to (global.get $successors)))
  (loop $nextSuccessor
    (local.set $entry (i32.load offset=20 (local.get $from)))
    (i64.store (local.get $to) (i64.load (local.get $from)))
    (i64.store offset=8 (local.get $to) (i64.load offset=8 (local.get $from)))
    (i32.store offset=16 (local.get $to) (i32.load offset=16 (local.get $from)))
    (local.set $to (i32.add (local.get $to) (i32.mul (local.get $entry) (i32.const 24))))
    (br_if $nextSuccessor (i32.lt_u (local.tee $from (i32.add (local.get $from) (i32.const 24))) (local.get $end))))
  (global.set $out (local.get $to)))

;; Looks up the successors from $next to $out, and adds the new ones to the queue.
;; Returns 0 at the end, 1 if the set of states has no room, and 2 if the chunk of the queue has none.
(func $settle (result i32)
  (local $next i32) (local $end i32) (local $tail i32) (local $after i32) (local $event i32)
  (local $from i32) (local $to i32) (local $write i32) (local $found i32) (local $result i32)
  (local.set $next (global.get $next))
  (local.set $end (global.get $out))
  (local.set $tail (global.get $tail))

  ;; reads the memory of all lookups in advance, so that they do not wait for each other
  (local.set $from (local.get $next))
  (loop $nextPeek
    (if (i32.lt_u (local.get $from) (local.get $end)) (then
      (local.set $to (i32.xor (local.get $to)
        (call $peek (i32.load (local.get $from)) (i32.load offset=4 (local.get $from)))))
      (local.set $from (i32.add (local.get $from) (i32.const 24)))
      (br $nextPeek))))
  (global.set $warmed (local.get $to)) ;; without it, the compiler would remove the reads

  (block $stopped
    (loop $nextSuccessor
      (br_if $stopped (i32.ge_u (local.get $next) (local.get $end)))
      (local.set $from (i32.load offset=8 (local.get $next)))
      (local.set $after (i32.add (local.get $tail) (i32.load16_u offset=12 (local.get $from))))
      (if (i32.gt_u (local.get $after) (global.get $tailEnd))
        (then (local.set $result (i32.const 2)) (br $stopped)))
      (local.set $found (call $add (i32.load (local.get $next)) (i32.load offset=4 (local.get $next))))
      (if (local.get $found) (then
        (if (i32.eq (local.get $found) (i32.const 2))
          (then (local.set $result (i32.const 1)) (br $stopped)))
        (local.set $event (i32.add (i32.load offset=12 (local.get $next)) (i32.const 1))) ;; as in Trail.ts
        (i32.store (global.get $parents) (i32.load (local.get $from)))
        (i32.store (global.get $events) (local.get $event))
        (global.set $parents (i32.add (global.get $parents) (i32.const 4)))
        (global.set $events (i32.add (global.get $events) (i32.const 4)))
        (global.set $eventBits (i32.or (global.get $eventBits) (local.get $event)))

        ;; the head, the parts, and then those that change
        (i32.store (local.get $tail) (global.get $number))
        (global.set $number (i32.add (global.get $number) (i32.const 1)))
        (i64.store offset=4 (local.get $tail) (i64.load (local.get $next)))
        (local.set $to (i32.add (local.get $tail) (i32.const 12)))
        (loop $nextParts
          (i64.store (local.get $to) (i64.load offset=12 (local.get $from)))
          (i64.store offset=8 (local.get $to) (i64.load offset=20 (local.get $from)))
          (local.set $from (i32.add (local.get $from) (i32.const 16)))
          (local.set $to (i32.add (local.get $to) (i32.const 16)))
          (br_if $nextParts (i32.lt_u (local.get $to) (local.get $after))))
        (local.set $from (i32.load offset=16 (local.get $next)))
        (loop $nextWrite
          (if (local.tee $write (i32.load16_u (local.get $from))) (then
            (i32.store16 (i32.add (local.get $tail) (local.get $write)) (i32.load16_u offset=2 (local.get $from)))
            (local.set $from (i32.add (local.get $from) (i32.const 4)))
            (br $nextWrite))))
        (local.set $tail (i32.and (i32.add (local.get $after) (i32.const 3)) (i32.const -4)))))
      (local.set $next (i32.add (local.get $next) (i32.const 24)))
      (br $nextSuccessor)))
  (global.set $next (local.get $next))
  (global.set $tail (local.get $tail))
  (local.get $result))
