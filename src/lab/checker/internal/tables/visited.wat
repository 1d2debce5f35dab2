;; Adds states to the set of fingerprints of StateTable.ts, in its memory.
(module
  (import "js" "memory" (memory 1))
  (import "js" "aside" (func $aside (param i32 i32)))

  (global $factor (export "factor") (mut i32) (i32.const 0))
  (global $shift (export "shift") (mut i32) (i32.const 0))
  (global $end (export "end") (mut i32) (i32.const 0))
  (global $size (export "size") (mut i32) (i32.const 0))
  (global $most (export "most") (mut i32) (i32.const 0))

  ;; Returns the address at which the search for a fingerprint begins: `placeOf` in Shape.ts.
  (func $place (param $low i32) (result i32)
    (i32.shl
      (i32.shr_u
        (i32.mul
          (i32.shr_u
            (i32.mul
              (i32.xor (local.get $low) (i32.shr_u (local.get $low) (i32.const 15)))
              (i32.const 0x9e3779b1))
            (i32.const 3))
          (global.get $factor))
        (global.get $shift))
      (i32.const 3)))

  ;; Returns 0 for a known state, 1 for a new one, and 2 if the table must grow first.
  (func (export "add") (param $low i32) (param $high i32) (result i32)
    (local $at i32) (local $print i64) (local $found i64)
    (if (i32.eqz (i32.or (local.get $low) (local.get $high)))
      (then (local.set $low (i32.const 0x5bd1e995)))) ;; 0 marks an empty cell
    (local.set $print (i64.or
      (i64.extend_i32_u (local.get $low)) (i64.shl (i64.extend_i32_u (local.get $high)) (i64.const 32))))
    (local.set $at (call $place (local.get $low)))
    (block $free
      (loop $next
        (local.set $found (i64.load (local.get $at)))
        (br_if $free (i64.eqz (local.get $found)))
        (if (i64.eq (local.get $found) (local.get $print)) (then (return (i32.const 0))))
        (local.set $at (i32.add (local.get $at) (i32.const 8)))
        (if (i32.eq (local.get $at) (global.get $end)) (then (local.set $at (i32.const 0))))
        (br $next)))
    (if (i32.gt_u (global.get $size) (global.get $most)) (then (return (i32.const 2))))
    (i64.store (local.get $at) (local.get $print))
    (global.set $size (i32.add (global.get $size) (i32.const 1)))
    (i32.const 1))

  ;; Reads the memory that `add` will read first.
  (func (export "peek") (param $low i32) (param $high i32) (result i32)
    (i32.load (call $place (local.get $low))))

  ;; Moves the states before $from to their places in the larger table: `move` in StateTable.ts.
  (func (export "move") (param $from i32)
    (local $to i32) (local $print i64)
    (loop $next
      (if (local.get $from) (then
        (local.set $from (i32.sub (local.get $from) (i32.const 8)))
        (local.set $print (i64.load (local.get $from)))
        (br_if $next (i64.eqz (local.get $print)))
        (i64.store (local.get $from) (i64.const 0))
        (local.set $to (call $place (i32.wrap_i64 (local.get $print))))
        (block $found
          (br_if $found (i32.lt_u (local.get $to) (local.get $from)))
          (loop $nextPlace
            (br_if $found (i32.eq (local.get $to) (global.get $end)))
            (if (i64.ne (i64.load (local.get $to)) (i64.const 0)) (then
              (local.set $to (i32.add (local.get $to) (i32.const 8)))
              (br $nextPlace)))))
        (if (i32.or (i32.lt_u (local.get $to) (local.get $from)) (i32.eq (local.get $to) (global.get $end)))
          (then (call $aside
            (i32.wrap_i64 (local.get $print)) (i32.wrap_i64 (i64.shr_u (local.get $print) (i64.const 32)))))
          (else (i64.store (local.get $to) (local.get $print))))
        (br $next))))))
