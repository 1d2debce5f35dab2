;; Expands a state of a model with guarded actions, as a part of search.wat. ActionTables.ts describes the memory.
;; The lookups do not depend on each other, and few branches depend on the state, so the processor rarely waits. No
;; inner loop has a call, so its variables stay in registers.

(global $slots (export "slots") (mut i32) (i32.const 0))
(global $sums (export "sums") (mut i32) (i32.const 0))
(global $groups (export "groups") (mut i32) (i32.const 0))
;; room for the first outcome of each group; it follows the groups
(global $enabled (export "enabled") (mut i32) (i32.const 0))
;; the number of outcomes that leave the state as it is, and are not listed
(global $loops (mut i32) (i32.const 0))

(func $expandActions (param $state i32)
  (call $addKeys (local.get $state))
  (call $follow (local.get $state) (call $lookUp (local.get $state))))

;; Writes the key of each part, and the sums.
(func $addKeys (param $part i32)
  (local $at i32) (local $end i32)
  (local.set $at (global.get $slots))
  (local.set $end (global.get $sums))
  (loop $nextSlot
    (if (i32.lt_u (local.get $at) (local.get $end)) (then
      (i64.store (local.get $at) (i64.load (i32.add
        (i32.load offset=8 (local.get $at)) (i32.shl (i32.load16_u offset=14 (local.get $part)) (i32.const 3)))))
      (local.set $part (i32.add (local.get $part) (i32.const 2)))
      (local.set $at (i32.add (local.get $at) (i32.const 16)))
      (br $nextSlot))))
  (local.set $end (global.get $groups))
  (loop $nextSum
    (if (i32.lt_u (local.get $at) (local.get $end)) (then
      (i64.store (local.get $at)
        (i64.add (i64.load (i32.load offset=8 (local.get $at))) (i64.load (i32.load offset=12 (local.get $at)))))
      (local.set $at (i32.add (local.get $at) (i32.const 16)))
      (br $nextSum)))))

;; Lists the first outcome of each group that has one. Returns the end of the list.
(func $lookUp (param $state i32) (result i32)
  (local $at i32) (local $end i32) (local $key i64) (local $entry i32) (local $index i32) (local $found i32)
  (local $last i32) (local $loops i32)
  (local.set $at (global.get $groups))
  (local.set $last (local.tee $end (global.get $enabled)))
  (loop $afterLearning
    (block $unknown
      (loop $nextGroup
        (if (i32.ge_u (local.get $at) (local.get $end)) (then
          (global.set $loops (local.get $loops))
          (return (local.get $last))))
        (local.set $key (i64.add
          (i64.load (i32.load offset=16 (local.get $at))) (i64.load (i32.load offset=20 (local.get $at)))))
        (local.set $entry (i32.add
          (i32.load (local.get $at)) (i32.and (i32.wrap_i64 (local.get $key)) (i32.load offset=4 (local.get $at)))))
        (if (i64.ne (i64.load (local.get $entry)) (local.get $key)) (then
          (local.set $index (i32.wrap_i64 (local.get $key)))
          (loop $nextEntry
            (br_if $unknown (i32.eqz (i32.load offset=8 (local.get $entry))))
            (local.set $index (i32.add (local.get $index) (i32.const 16)))
            (local.set $entry
              (i32.add (i32.load (local.get $at)) (i32.and (local.get $index) (i32.load offset=4 (local.get $at)))))
            (br_if $nextEntry (i64.ne (i64.load (local.get $entry)) (local.get $key))))))
        (br_if $unknown (i32.eqz (local.tee $found (i32.load offset=8 (local.get $entry)))))
        (local.set $at (i32.add (local.get $at) (i32.const 24)))
        (local.set $loops (i32.add (local.get $loops) (i32.and (local.get $found) (i32.const 7))))
        (i32.store (local.get $last) (local.tee $found (i32.and (local.get $found) (i32.const -8))))
        (local.set $last
          (i32.add (local.get $last) (i32.shl (i32.ne (local.get $found) (global.get $nothing)) (i32.const 2))))
        (br $nextGroup)))
    (local.set $found (call $learn (local.get $at)
      (i32.wrap_i64 (local.get $key)) (i32.wrap_i64 (i64.shr_u (local.get $key) (i64.const 32))) (local.get $state)))
    (if (i32.eq (local.get $found) (global.get $nothing))
      (then (local.set $at (i32.add (local.get $at) (i32.const 24))))) ;; this answer may not have been kept
    (br $afterLearning))
  (unreachable))

;; Writes the successors for the list that ends at $last, without the state itself.
(func $follow (param $state i32) (param $last i32)
  (local $at i32) (local $outcome i32) (local $read i32) (local $key i32) (local $low i32) (local $high i32)
  (local $out i32) (local $end i32) (local $edges i32)
  (local.set $at (global.get $enabled))
  (local.set $edges (global.get $loops))
  (local.set $out (global.get $out))
  (local.set $end (global.get $successorsEnd))
  (block $full
    (loop $nextGroup
      (if (i32.ge_u (local.get $at) (local.get $last)) (then
        (global.set $out (local.get $out))
        (global.set $edges (i32.add (global.get $edges) (local.get $edges)))
        (return)))
      (local.set $outcome (i32.load (local.get $at)))
      (local.set $at (i32.add (local.get $at) (i32.const 4)))
      (loop $nextOutcome
        (br_if $full (i32.ge_u (local.get $out) (local.get $end)))
        (local.set $edges (i32.add (local.get $edges) (i32.const 1)))

        ;; subtracts the keys of parts that the action changes without reading them
        (local.set $key (i32.load offset=20 (local.get $outcome)))
        (local.set $low (i32.sub (i32.load offset=4 (local.get $outcome)) (i32.load (local.get $key))))
        (local.set $high (i32.sub (i32.load offset=8 (local.get $outcome)) (i32.load offset=4 (local.get $key))))
        (if (local.tee $key (i32.load offset=24 (local.get $outcome))) (then
          (local.set $read (local.get $outcome))
          (loop $nextKey
            (local.set $low (i32.sub (local.get $low) (i32.load (local.get $key))))
            (local.set $high (i32.sub (local.get $high) (i32.load offset=4 (local.get $key))))
            (local.set $read (i32.add (local.get $read) (i32.const 4)))
            (br_if $nextKey (local.tee $key (i32.load offset=24 (local.get $read)))))))

        (i32.store (local.get $out) (i32.add (local.get $low) (i32.load offset=4 (local.get $state))))
        (i32.store offset=4 (local.get $out) (i32.add (local.get $high) (i32.load offset=8 (local.get $state))))
        (i32.store offset=8 (local.get $out) (local.get $state))
        (i64.store offset=12 (local.get $out) (i64.load offset=12 (local.get $outcome)))
        (local.set $out (select
          (i32.add (local.get $out) (i32.const 24)) (local.get $out) (i32.or (local.get $low) (local.get $high))))
        (br_if $nextOutcome (local.tee $outcome (i32.load (local.get $outcome)))))
      (br $nextGroup)))
  (call $giveUp))
