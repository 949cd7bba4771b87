;; A program for tests of the runtime wasm. Its own name says what it does, by the first letter:
;;   waiter: writes `started`, and waits for ever
;;   liner:  writes `line 1` to `line 20000`, and ends with code 3
;;   teller: writes its arguments, and the variables GREETING, PORT, PORT_ADMIN and ORION_REPLICA_ID, a line each
;;   files:  for descriptors 3 to 5, writes the error of making `new` there and that of opening `old` to read it, a line each
;;   grower: takes 16 pages of memory at a time until there are no more, and writes how many it has
;; program.wasm is made of it with `wat2wasm program.wat`.
(module
  (import "wasi_snapshot_preview1" "args_sizes_get" (func $args_sizes (param i32 i32) (result i32)))
  (import "wasi_snapshot_preview1" "args_get" (func $args (param i32 i32) (result i32)))
  (import "wasi_snapshot_preview1" "environ_sizes_get" (func $env_sizes (param i32 i32) (result i32)))
  (import "wasi_snapshot_preview1" "environ_get" (func $env (param i32 i32) (result i32)))
  (import "wasi_snapshot_preview1" "fd_write" (func $fd_write (param i32 i32 i32 i32) (result i32)))
  (import "wasi_snapshot_preview1" "poll_oneoff" (func $poll (param i32 i32 i32 i32) (result i32)))
  (import "wasi_snapshot_preview1" "proc_exit" (func $exit (param i32)))
  (import "wasi_snapshot_preview1" "path_open"
    (func $open (param i32 i32 i32 i32 i32 i64 i64 i32 i32) (result i32)))
  (memory (export "memory") 16)
  (data (i32.const 64) "started\nline newold")
  ;; With a length in front of each.
  (data (i32.const 400) "\09GREETING=\05PORT=\0bPORT_ADMIN=\11ORION_REPLICA_ID=\00")

  (func $write (param $from i32) (param $length i32)
    (i32.store (i32.const 0) (local.get $from))
    (i32.store (i32.const 4) (local.get $length))
    (drop (call $fd_write (i32.const 1) (i32.const 0) (i32.const 1) (i32.const 8))))

  ;; The text at `from`, which ends with 0, as a line.
  (func $line (param $from i32)
    (local $to i32)
    (local.set $to (local.get $from))
    (block $end (loop $next
      (br_if $end (i32.eqz (i32.load8_u (local.get $to))))
      (local.set $to (i32.add (local.get $to) (i32.const 1)))
      (br $next)))
    (i32.store8 (local.get $to) (i32.const 10))
    (call $write (local.get $from) (i32.sub (i32.add (local.get $to) (i32.const 1)) (local.get $from))))

  ;; A number and the end of the line, as decimal digits.
  (func $number (param $value i32)
    (local $at i32)
    (local.set $at (i32.const 127))
    (i32.store8 (i32.const 127) (i32.const 10))
    (loop $next
      (local.set $at (i32.sub (local.get $at) (i32.const 1)))
      (i32.store8 (local.get $at) (i32.add (i32.const 48) (i32.rem_u (local.get $value) (i32.const 10))))
      (local.set $value (i32.div_u (local.get $value) (i32.const 10)))
      (br_if $next (local.get $value)))
    (call $write (local.get $at) (i32.sub (i32.const 128) (local.get $at))))

  ;; Pointers at 4096, texts at 65536.
  (func $tell (param $count i32) (param $first i32)
    (block $end (loop $next
      (br_if $end (i32.ge_u (local.get $first) (local.get $count)))
      (call $line (i32.load (i32.add (i32.const 4096) (i32.mul (local.get $first) (i32.const 4)))))
      (local.set $first (i32.add (local.get $first) (i32.const 1)))
      (br $next))))

  ;; The text that begins with those `length` bytes at `name`, without them, as a line.
  (func $variable (param $name i32) (param $length i32) (param $count i32)
    (local $text i32) (local $i i32)
    (loop $next
      (local.set $count (i32.sub (local.get $count) (i32.const 1)))
      (local.set $text (i32.load (i32.add (i32.const 4096) (i32.mul (local.get $count) (i32.const 4)))))
      (local.set $i (i32.const 0))
      (block $other
        (loop $same
          (br_if $other (i32.ne (i32.load8_u (i32.add (local.get $text) (local.get $i)))
            (i32.load8_u (i32.add (local.get $name) (local.get $i)))))
          (local.set $i (i32.add (local.get $i) (i32.const 1)))
          (br_if $same (i32.lt_u (local.get $i) (local.get $length))))
        (call $line (i32.add (local.get $text) (local.get $length)))
        return)
      (br_if $next (local.get $count))))

  (func (export "_start")
    (local $count i32) (local $name i32) (local $i i32)
    (drop (call $args_sizes (i32.const 16) (i32.const 20)))
    (drop (call $args (i32.const 4096) (i32.const 65536)))
    (local.set $name (i32.load8_u (i32.load (i32.const 4096))))

    (if (i32.eq (local.get $name) (i32.const 119)) (then ;; w
      (call $write (i32.const 64) (i32.const 8))
      ;; A subscription to a clock: an hour.
      (i64.store (i32.const 256) (i64.const 0))
      (i32.store8 (i32.const 264) (i32.const 0))
      (i32.store (i32.const 272) (i32.const 1))
      (i64.store (i32.const 280) (i64.const 3600000000000))
      (i64.store (i32.const 288) (i64.const 0))
      (i32.store16 (i32.const 296) (i32.const 0))
      (loop $again
        (drop (call $poll (i32.const 256) (i32.const 320) (i32.const 1) (i32.const 16)))
        (br $again))))

    (if (i32.eq (local.get $name) (i32.const 108)) (then ;; l
      (loop $next
        (local.set $i (i32.add (local.get $i) (i32.const 1)))
        (call $write (i32.const 72) (i32.const 5))
        (call $number (local.get $i))
        (br_if $next (i32.lt_u (local.get $i) (i32.const 20000))))
      (call $exit (i32.const 3))))

    (if (i32.eq (local.get $name) (i32.const 116)) (then ;; t
      (call $tell (i32.load (i32.const 16)) (i32.const 1))
      (drop (call $env_sizes (i32.const 16) (i32.const 20)))
      (drop (call $env (i32.const 4096) (i32.const 65536)))
      (local.set $i (i32.const 400))
      (loop $next
        (call $variable (i32.add (local.get $i) (i32.const 1)) (i32.load8_u (local.get $i))
          (i32.load (i32.const 16)))
        (local.set $i (i32.add (i32.add (local.get $i) (i32.const 1)) (i32.load8_u (local.get $i))))
        (br_if $next (i32.load8_u (local.get $i))))))

    (if (i32.eq (local.get $name) (i32.const 102)) (then ;; f
      (local.set $i (i32.const 3))
      (loop $next
        (call $number (call $open (local.get $i) (i32.const 0) (i32.const 77) (i32.const 3)
          (i32.const 1) (i64.const 0x40) (i64.const 0) (i32.const 0) (i32.const 16)))
        ;; As programs in Rust do, it also asks for the right to change the times of the file.
        (call $number (call $open (local.get $i) (i32.const 0) (i32.const 80) (i32.const 3)
          (i32.const 0) (i64.const 0x800002) (i64.const 0) (i32.const 0) (i32.const 16)))
        (local.set $i (i32.add (local.get $i) (i32.const 1)))
        (br_if $next (i32.lt_u (local.get $i) (i32.const 6))))))

    (if (i32.eq (local.get $name) (i32.const 103)) (then ;; g
      (loop $next
        (br_if $next (i32.ne (memory.grow (i32.const 16)) (i32.const -1))))
      (call $number (memory.size)))))
)
