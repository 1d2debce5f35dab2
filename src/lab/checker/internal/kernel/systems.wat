;; Expands a state of a system of nodes, as a part of search.wat. Programs.ts describes the instructions.

(global $root (export "root") (mut i32) (i32.const 0))
;; the place at which the network begins in a state
(global $network (export "network") (mut i32) (i32.const 0))
(global $isCut (export "isCut") (mut i32) (i32.const 0))
(global $largest (export "largest") (mut i32) (i32.const 0))
;; the room in which successors are built, and the one that is being built
(global $drafts (export "drafts") (mut i32) (i32.const 0))
(global $draftsEnd (export "draftsEnd") (mut i32) (i32.const 0))
(global $draft (mut i32) (i32.const 0))
;; of the current state: the next event, the number of edges, and the end of the successors
(global $event (mut i32) (i32.const 0))
(global $taken (mut i32) (i32.const 0))
(global $last (mut i32) (i32.const 0))

(func $expandSystem (param $state i32)
  (global.set $event (i32.const 0))
  (global.set $taken (i32.const 0))
  (global.set $exits (i32.const 0))
  (global.set $last (global.get $out))
  (call $run (global.get $root) (local.get $state))
  (global.set $out (global.get $last))
  (global.set $edges (i32.add (global.get $edges) (global.get $taken))))

;; Returns the program that answers a question about a part. An odd answer is a question about another part.
(func $answer (param $question i32) (param $part i32) (param $vector i32) (result i32)
  (local $index i32) (local $entry i32) (local $found i32)
  (loop $nextQuestion
    (local.set $index (local.tee $part (i32.mul (local.get $part) (i32.const 0x3779b10))))
    (loop $nextEntry
      (local.set $entry (i32.add
        (i32.load (local.get $question)) (i32.and (local.get $index) (i32.load offset=4 (local.get $question)))))
      (local.set $index (i32.add (local.get $index) (i32.const 16)))
      (if (local.tee $found (i32.load offset=8 (local.get $entry)))
        (then (br_if $nextEntry (i32.ne (i32.load (local.get $entry)) (local.get $part))))
        (else (local.set $found
          (call $learn (local.get $question) (local.get $part) (i32.const 0) (local.get $vector))))))
    (if (i32.and (local.get $found) (i32.const 1)) (then
      (local.set $question (i32.sub (local.get $found) (i32.const 1)))
      (local.set $part (i32.load16_u (i32.add (local.get $vector) (i32.load offset=16 (local.get $question)))))
      (br $nextQuestion))))
  (local.get $found))

;; Runs a program. $vector is the state, or the successor between `begin` and `end`.
(func $run (param $at i32) (param $vector i32)
  (local $operand i32) (local $found i32) (local $from i32) (local $to i32) (local $end i32) (local $part i32)
  (local $count i32)
  (loop $next
    (local.set $operand (i32.load offset=4 (local.get $at)))
    (block $changed (block $beyond (block $end (block $remove (block $insert (block $write (block $begin
    (block $each (block $ask (block $fault (block $stop
      (br_table $stop $ask $each $begin $write $insert $remove $end $beyond $fault (i32.load (local.get $at))))
      (return))

      ;; fault
      (global.set $exits (i32.sub (global.get $exits) (i32.const 1)))
      (local.set $at (i32.add (local.get $at) (i32.const 4)))
      (br $next))

      ;; ask
      (local.set $found (call $answer (local.get $operand)
        (i32.load16_u (i32.add (local.get $vector) (i32.load offset=16 (local.get $operand)))) (local.get $vector)))
      (if (i32.ne (local.get $found) (global.get $nothing)) (then (call $run (local.get $found) (local.get $vector))))
      (local.set $at (i32.add (local.get $at) (i32.const 8)))
      (br $next))

      ;; each
      (local.set $from (i32.add (global.get $state) (global.get $network)))
      (local.set $end (i32.add (global.get $state) (i32.load16_u offset=12 (global.get $state))))
      (local.set $part (i32.const -1))
      (loop $nextPart
        (if (i32.lt_u (local.get $from) (local.get $end)) (then
          (local.set $to (local.get $part))
          (local.set $part (i32.load16_u (local.get $from)))
          (local.set $from (i32.add (local.get $from) (i32.const 2)))
          (br_if $nextPart (i32.eq (local.get $part) (local.get $to)))
          (local.set $found (call $answer (local.get $operand) (local.get $part) (local.get $vector)))
          (br_if $nextPart (i32.eq (local.get $found) (global.get $nothing)))
          (call $run (local.get $found) (local.get $vector))
          (br $nextPart))))
      (local.set $at (i32.add (local.get $at) (i32.const 8)))
      (br $next))

      ;; begin
      (if (i32.or
          (i32.ge_u (global.get $draft) (global.get $draftsEnd))
          (i32.ge_u (global.get $last) (global.get $successorsEnd)))
        (then (call $giveUp)))
      (local.set $from (local.get $vector))
      (local.set $end (i32.add (local.get $vector) (i32.load16_u offset=12 (local.get $vector))))
      (local.set $to (local.tee $vector (global.get $draft)))
      (loop $nextParts
        (i64.store (local.get $to) (i64.load (local.get $from)))
        (i64.store offset=8 (local.get $to) (i64.load offset=8 (local.get $from)))
        (local.set $to (i32.add (local.get $to) (i32.const 16)))
        (local.set $from (i32.add (local.get $from) (i32.const 16)))
        (br_if $nextParts (i32.lt_u (local.get $from) (local.get $end))))
      (local.set $at (i32.add (local.get $at) (i32.const 4)))
      (br $next))

      ;; write
      (i32.store16
        (i32.add (local.get $vector) (i32.and (local.get $operand) (i32.const 0xffff)))
        (i32.shr_u (local.get $operand) (i32.const 16)))
      (local.set $count (i32.const 1))
      (br $changed))

      ;; insert: the upper half of the operand is the largest number of copies, or 0 for any number
      (local.set $count (i32.const 0))
      (local.set $from (i32.add (local.get $vector) (global.get $network)))
      (local.set $end (i32.add (local.get $vector) (i32.load16_u offset=12 (local.get $vector))))
      (local.set $found (i32.shr_u (local.get $operand) (i32.const 16)))
      (local.set $operand (i32.and (local.get $operand) (i32.const 0xffff)))
      (if (local.get $found) (then
        (local.set $to (local.get $from))
        (loop $nextMember
          (if (i32.lt_u (local.get $to) (local.get $end)) (then
            (if (i32.eq (i32.load16_u (local.get $to)) (local.get $operand)) (then
              (br_if $changed (i32.eqz (local.tee $found (i32.sub (local.get $found) (i32.const 1)))))))
            (local.set $to (i32.add (local.get $to) (i32.const 2)))
            (br $nextMember))))))
      (if (i32.ge_u (i32.load16_u offset=12 (local.get $vector)) (global.get $largest)) (then (call $giveUp)))
      (block $placed
        (loop $nextLarger
          (br_if $placed (i32.le_u (local.get $end) (local.get $from)))
          (local.set $part (i32.load16_u (i32.sub (local.get $end) (i32.const 2))))
          (br_if $placed (i32.le_u (local.get $part) (local.get $operand)))
          (i32.store16 (local.get $end) (local.get $part))
          (local.set $end (i32.sub (local.get $end) (i32.const 2)))
          (br $nextLarger)))
      (i32.store16 (local.get $end) (local.get $operand))
      (i32.store16 offset=12 (local.get $vector) (i32.add (i32.load16_u offset=12 (local.get $vector)) (i32.const 2)))
      (local.set $count (i32.const 1))
      (br $changed))

      ;; remove: the upper half of the operand is the largest number of copies
      (local.set $count (i32.const 0))
      (local.set $to (local.tee $from (i32.add (local.get $vector) (global.get $network))))
      (local.set $end (i32.add (local.get $vector) (i32.load16_u offset=12 (local.get $vector))))
      (loop $nextMessage
        (if (i32.lt_u (local.get $from) (local.get $end)) (then
          (i32.store16 (local.get $to) (local.tee $part (i32.load16_u (local.get $from))))
          (local.set $found (i32.and
            (i32.eq (local.get $part) (i32.and (local.get $operand) (i32.const 0xffff)))
            (i32.lt_u (local.get $count) (i32.shr_u (local.get $operand) (i32.const 16)))))
          (local.set $count (i32.add (local.get $count) (local.get $found)))
          (local.set $to (i32.add (local.get $to) (i32.shl (i32.eqz (local.get $found)) (i32.const 1))))
          (local.set $from (i32.add (local.get $from) (i32.const 2)))
          (br $nextMessage))))
      (i32.store16 offset=12 (local.get $vector) (i32.sub (local.get $to) (local.get $vector)))
      (br $changed))

      ;; end
      (local.set $to (global.get $last))
      (i32.store (local.get $to) (i32.load offset=4 (local.get $vector)))
      (i32.store offset=4 (local.get $to) (i32.load offset=8 (local.get $vector)))
      (i32.store offset=8 (local.get $to) (local.get $vector))
      (i32.store offset=12 (local.get $to) (global.get $event))
      (i32.store offset=16 (local.get $to) (global.get $nothing))
      (global.set $last (i32.add (local.get $to) (i32.const 24)))
      (global.set $draft (i32.add (local.get $vector)
        (i32.and (i32.add (i32.load16_u offset=12 (local.get $vector)) (i32.const 7)) (i32.const -8))))
      (global.set $taken (i32.add (global.get $taken) (i32.const 1)))
      (global.set $event (i32.add (global.get $event) (i32.const 1)))
      (local.set $vector (global.get $state))
      (local.set $at (i32.add (local.get $at) (i32.const 4)))
      (br $next))

      ;; beyond
      (global.set $isCut (i32.const 1))
      (global.set $exits (i32.add (global.get $exits) (i32.const 1)))
      (global.set $event (i32.add (global.get $event) (i32.const 1)))
      (local.set $vector (global.get $state))
      (local.set $at (i32.add (local.get $at) (i32.const 4)))
      (br $next))

    ;; after `write`, `insert` and `remove`: changes the fingerprint $count times
    (i32.store offset=4 (local.get $vector)
      (i32.add (i32.load offset=4 (local.get $vector)) (i32.mul (local.get $count) (i32.load offset=8 (local.get $at)))))
    (i32.store offset=8 (local.get $vector)
      (i32.add (i32.load offset=8 (local.get $vector)) (i32.mul (local.get $count) (i32.load offset=12 (local.get $at)))))
    (local.set $at (i32.add (local.get $at) (i32.const 16)))
    (br $next)))
